import { execFile } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { defaultCacheDirectory } from '../../tools/locations';
import { REPOSITORY } from '../support/stack-files';

export interface Release {
  commit: string;
  /** The format version that it writes (docs/updating.md). */
  format: 1 | 2 | 3;
  /** Whether it has `prox-ops backup`. */
  archives: boolean;
}

export const RELEASES = {
  '0.1.0': { commit: '30353724f72470bd6bfc9b4d9906104efc2f0ced', format: 1, archives: false },
  '0.2.0': { commit: 'd08a8ef84c3d30e32fc8472f5f5244591af39ad9', format: 2, archives: false },
  '0.3.0': { commit: '06d700b3a989ea6acb2635953e075ed6827fa036', format: 2, archives: true },
  '0.4.0': { commit: '1af9282fc394d159f5aea2f581b99c87a69bf07c', format: 2, archives: true },
  '0.5.0': { commit: 'a148341ca14f8c429e10d6f488ef095e378b3c59', format: 2, archives: true },
  '0.6.0': { commit: '704e10025068c6620ab703a2708297d04633f248', format: 2, archives: true },
  '0.7.0': { commit: '9031059fc8a3b3781435908a1ef6c6bbaed6202b', format: 2, archives: true },
  '0.8.0': { commit: 'f25814300dd0146bfbe388a82fe2928f03eef47d', format: 2, archives: true },
  '0.9.0': { commit: 'afed13486bad582fd2ddd8e58e30c7b81bbb2532', format: 2, archives: true },
  '0.10.0': { commit: 'a6c7fab5341b8c45c5e1337b65fb209ecca4fabe', format: 2, archives: true },
  '0.11.0': { commit: '74ff4f0b9fffab5cf15eea5c4df7cdd86d29c01a', format: 3, archives: true },
} satisfies Record<string, Release>;

const run = promisify(execFile);
const COMPILER = join(REPOSITORY, 'node_modules/typescript-native/bin/tsc');

/** The folder of an earlier release, from the Git history, with its own packages and compiled. It builds no Go tools. */
export async function checkoutOf({ commit }: Pick<Release, 'commit'>): Promise<string> {
  const cache = join(defaultCacheDirectory(), 'releases');
  const folder = join(cache, commit);
  if (existsSync(folder)) return folder;
  mkdirSync(cache, { recursive: true });
  const cwd = mkdtempSync(`${folder}-`);
  try {
    await run('git', ['archive', '--output', join(cwd, 'release.tar'), commit], { cwd: REPOSITORY }).catch(
      (cause: unknown) => {
        throw new Error(`expected commit ${commit} in the Git history. Next: git fetch --unshallow`, { cause });
      },
    );
    await run('tar', ['-xmf', 'release.tar'], { cwd });
    await run('npm', ['ci', '--ignore-scripts', '--no-audit', '--no-fund', '--prefer-offline'], { cwd });
    await run(process.execPath, [COMPILER, '-b', 'tsconfig.build.json', '--noCheck'], { cwd });
    // Another test may have been faster.
    if (!existsSync(folder)) renameSync(cwd, folder);
    return folder;
  } finally {
    rmSync(cwd, { recursive: true, force: true });
  }
}
