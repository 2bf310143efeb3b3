import type { Project } from '../../../engine/project/project';
import { git } from '../ci/git';
import { type Fingerprint, fingerprintOf } from './fingerprint';
import { remembered } from '../../../run/remembered';

/** `at`: milliseconds since 1970. */
export interface Commit {
  id: string;
  at: number;
}

/** `prox-ops-project` runs a command in a copy of the project, which is in no repository. */
export function checkoutOf({ directory }: Pick<Project, 'directory'>): string {
  return process.env.PROX_OPS_CHECKOUT || directory;
}

/** What Git knows about the stack's files. It knows nothing without a repository, or beyond the end of a shallow one. */
export class Checkout {
  private readonly answers = new Map<string, Promise<string | undefined>>();
  private readonly fingerprints = new Map<string, Promise<Fingerprint>>();

  constructor(private readonly project: Project) {}

  async head(): Promise<Commit | undefined> {
    const [id, seconds] = (await this.ask('log', '-1', '--no-show-signature', '--format=%H %ct'))?.split(' ') ?? [];
    return id ? { id, at: Number(seconds) * 1000 } : undefined;
  }

  async contains(commit: string): Promise<boolean> {
    return (await this.ask('merge-base', '--is-ancestor', commit, 'HEAD')) !== undefined;
  }

  /** Undefined if Git does not have the stack file of that commit. */
  async filesAt(commit: string): Promise<Fingerprint | undefined> {
    const { stackName } = this.project;
    const read = (file: string): Promise<string | undefined> => this.ask('show', `${commit}:./${file}`);
    if ((await read(`Pulumi.${stackName}.yaml`)) === undefined) return undefined;
    return remembered(this.fingerprints, commit, () => fingerprintOf(stackName, read));
  }

  /** Whether a commit since that time has given the path this value, whatever later commits did. */
  async hasSet(path: string, value: string, since: number): Promise<boolean> {
    const age = `--max-age=${Math.floor(since / 1000)}`;
    const commits = (await this.ask('rev-list', '--full-history', age, 'HEAD', '--', '.'))?.match(/\w+/g) ?? [];
    for (const commit of commits) {
      const [before, after] = [await this.filesAt(`${commit}^`), await this.filesAt(commit)];
      if (after && (after[path] ?? '') === value && (before?.[path] ?? '') !== value) return true;
    }
    return false;
  }

  private ask(...args: string[]): Promise<string | undefined> {
    return remembered(this.answers, args.join(' '), () =>
      git(checkoutOf(this.project), ...args).catch(() => undefined),
    );
  }
}
