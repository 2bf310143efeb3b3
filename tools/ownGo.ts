import { existsSync, mkdirSync, renameSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { Downloader } from './download';
import { messageWithCause, ToolsError } from './errors';
import { withLock } from './lock';
import { runProgram } from './process';
import type { Download } from './spec';

/* A Go for machines that have none, or one that is too old. It stays in the cache, and is on no PATH. */

export interface GoRelease {
  /** For example 'go1.27.5'. */
  readonly version: string;
  readonly download: Download;
  /** The package of conda-forge. It may be older, because any Go can fetch a newer one from Go's module proxy. */
  readonly conda: string;
}

const VERSION = 'go1.27.5';
const ARCHIVE = `https://dl.google.com/go/${VERSION}.${process.platform}-${process.arch === 'x64' ? 'amd64' : process.arch}.tar.gz`;

/** At least as new as the line `go` of each go.mod. */
export const PINNED_GO: GoRelease = {
  version: VERSION,
  download: { url: ARCHIVE, checksumUrl: `${ARCHIVE}.sha256` },
  conda: 'go-nocgo==1.26.3',
};

/** The path of the program. It exists only when the whole installation does. */
export function ownGoProgram(cacheDir: string, { version }: GoRelease): string {
  return join(cacheDir, 'go', version, 'bin', 'go');
}

/** Installs the official download, or else gets Go with micromamba. @throws ToolsError with the reasons of both. */
export async function installGo(cacheDir: string, release: GoRelease): Promise<void> {
  const program = ownGoProgram(cacheDir, release);
  const root = dirname(dirname(program));
  const partial = `${root}.partial`;
  // A process that has lost the lock must not finish in the folder of the next one.
  const scratch = join(partial, String(process.pid));
  await withLock(partial, {}, async () => {
    if (existsSync(program)) return;
    const reasons: string[] = [];
    for (const source of [downloadGo, goFromConda])
      try {
        for (const folder of [partial, root]) rmSync(folder, { recursive: true, force: true });
        mkdirSync(scratch, { recursive: true });
        renameSync(await source(release, scratch), root);
        return;
      } catch (error) {
        reasons.push(messageWithCause(error));
      } finally {
        rmSync(partial, { recursive: true, force: true });
      }
    throw new ToolsError(reasons.join('; '));
  });
}

/** @returns the root folder of that Go. */
async function downloadGo({ download }: GoRelease, scratch: string): Promise<string> {
  const root = join(scratch, 'go');
  await new Downloader().fetch({ ...download, archiveMember: 'go/' }, root);
  return root;
}

/** Go verifies the release that it fetches with its checksum database. @returns the root folder of that release. */
async function goFromConda({ version, conda }: GoRelease, scratch: string): Promise<string> {
  const prefix = join(scratch, 'conda');
  const channel = ['--override-channels', '--channel', 'conda-forge'];
  // micromamba registers each prefix in the home folder.
  const home = { HOME: scratch, MAMBA_ROOT_PREFIX: join(scratch, 'mamba') };
  await outputOf('micromamba', ['create', '-qy', '--prefix', prefix, ...channel, conda], home);
  const fetching = { GOTOOLCHAIN: version, GOMODCACHE: join(scratch, 'modules'), GOFLAGS: '-modcacherw', GOROOT: '' };
  return outputOf(join(prefix, 'bin', 'go'), ['env', 'GOROOT'], fetching);
}

async function outputOf(program: string, args: string[], variables: NodeJS.ProcessEnv): Promise<string> {
  const env = { ...process.env, ...variables };
  const { code, stdout, stderr } = await runProgram(program, args, { env }).catch((error: unknown) => {
    const isMissing = (error as NodeJS.ErrnoException).code === 'ENOENT';
    throw isMissing ? new ToolsError(`${program} is not installed`) : error;
  });
  if (code !== 0) throw new ToolsError(`${program} ${args[0]} failed: ${stderr.trim()}`);
  return stdout.trim();
}
