import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

/** The name of the private folder that each run of prox-ops makes. */
const OF_RUN = /^prox-ops\.\w{6}$/;

/**
 * The temporary folder of prox-ops. A run may keep secrets in its private folder there. A killed run may leave that folder
 * behind, but only until the next run starts.
 */
export class TemporaryFiles {
  /** The private folders at the last look, and whether their runs had ended. */
  private seen = new Map<string, boolean>();

  constructor(private readonly root: string) {}

  /** The files and folders that must have no secret now. */
  exposed(): string[] {
    const names = existsSync(this.root) ? readdirSync(this.root) : [];
    const before = this.seen;
    this.seen = new Map(names.filter((name) => OF_RUN.test(name)).map((name) => [name, this.hasEnded(name)]));
    const hasNextRun = [...this.seen.keys()].some((name) => !before.has(name));
    const isLeft = (name: string): boolean => hasNextRun && before.get(name) === true && this.seen.get(name) === true;
    return names.filter((name) => !this.seen.has(name) || isLeft(name)).map((name) => join(this.root, name));
  }

  private hasEnded(name: string): boolean {
    try {
      const text = readFileSync(join(this.root, name, 'owner.json'), 'utf8');
      const { pid, programs } = JSON.parse(text) as { pid: number; programs: number[] };
      return ![pid, ...programs].some((one) => existsSync(`/proc/${one}`));
    } catch {
      // The run is just writing or removing that file.
      return false;
    }
  }
}
