import { createHash } from 'node:crypto';
import { chmodSync, mkdirSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { ToolsError } from './errors';
import { probeVersion } from './probe';
import type { ToolSpec } from './spec';
import { fits } from './version';

/** Cache entry of one tool version: `CACHE/tools/NAME/VERSION-HASH/` with the program and a stamp file. */
export class CacheSlot {
  readonly directory: string;
  /** Path of the finished program. */
  readonly program: string;
  private readonly stamp: string;
  /** The program comes with others, and all are in `bin`. */
  private readonly isFolder: boolean;

  /** `inputs`: everything that affects the program. Changing any of them gives a new cache entry. */
  constructor(
    cacheDir: string,
    readonly spec: ToolSpec,
    inputs: readonly string[],
  ) {
    const hash = createHash('sha256').update(JSON.stringify(inputs)).digest('hex').slice(0, 12);
    this.directory = join(cacheDir, 'tools', spec.name, `${spec.version}-${hash}`);
    this.isFolder = spec.download?.archiveMember?.endsWith('/') === true;
    this.program = join(this.directory, this.isFolder ? 'bin' : '', spec.name);
    this.stamp = join(this.directory, 'complete.json');
  }

  /**
   * Whether the cached program is complete. The stamp is written after the program ran successfully, and contains its
   * size. That detects a truncated file (full disk, interrupted cache restore) without running it.
   */
  isComplete(): boolean {
    try {
      const { size } = JSON.parse(readFileSync(this.stamp, 'utf8')) as { size: number };
      return statSync(this.program).size === size;
    } catch {
      return false;
    }
  }

  /**
   * Deletes the files of interrupted runs. The caller must hold the lock. @returns a temporary path for the program.
   */
  prepare(): string {
    rmSync(this.directory, { recursive: true, force: true });
    mkdirSync(this.directory, { recursive: true });
    return join(this.directory, `partial-${process.pid}`);
  }

  /**
   * Checks the new program's version and moves it to its final path.
   * @throws ToolsError when it does not run or has the wrong version.
   */
  async finish(partial: string): Promise<void> {
    const program = this.isFolder ? join(partial, this.spec.name) : partial;
    chmodSync(program, 0o755);
    const found = await probeVersion(program, this.spec.probe);
    if (found === undefined || !fits(found, this.spec.accepts)) {
      rmSync(partial, { recursive: true, force: true });
      throw new ToolsError(
        `${this.spec.name} ${this.spec.version} was not installed, because the new program ` +
          (found === undefined ? 'does not run on this machine' : `has the version ${found}`),
      );
    }
    const { size } = statSync(program);
    renameSync(partial, this.isFolder ? dirname(this.program) : this.program);
    writeFileSync(this.stamp, `${JSON.stringify({ size, version: found })}\n`);
  }
}
