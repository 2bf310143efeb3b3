import { copyFileSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { command } from '../command.js';
import { layOut } from '../layout.js';
import type { Part } from './cache.js';

/** Programs of conda-forge. @param programs their paths in the packages. */
export function condaPrograms(name: string, packages: string[], programs: string[]): Part {
  return {
    name,
    inputs: [...packages, ...programs],
    async make(output: string, scratch: string): Promise<void> {
      const prefix = join(scratch, 'prefix');
      const channel = ['--override-channels', '--channel', 'conda-forge'];
      // micromamba registers each prefix in the home folder.
      const env = { ...process.env, HOME: scratch, MAMBA_ROOT_PREFIX: join(scratch, 'root') };
      await command('micromamba', ['create', '-qy', '--no-deps', '--prefix', prefix, ...channel, ...packages], { env });
      for (const program of programs) copyFileSync(join(prefix, program), join(output, basename(program)));
    },
  };
}

/** As in Talos, all programs are in one folder. */
export const MERGED = {
  folders: ['usr/bin', 'usr/lib', 'usr/lib64'],
  links: { bin: 'usr/bin', sbin: 'usr/bin', 'usr/sbin': 'bin', lib: 'usr/lib', lib64: 'usr/lib64' },
};
const UNUSED = ['doc', 'man', 'gconv', 'lintian'];
const ARCHIVE = '[signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] http://deb.debian.org/debian';

interface DebianOptions {
  /** Of Debian's archive, instead of the host's own sources. */
  suites?: string[];
  /** Further packages, without what they depend on. */
  alone?: string[];
  /** Names of folders to leave out. */
  without?: string[];
}

/** A file system of Debian packages and all that they depend on. They are only unpacked: the host installs nothing. */
export function debianFiles(name: string, packages: string[], options: DebianOptions = {}): Part {
  const { suites = [], alone = [], without = UNUSED } = options;
  const excluded = without.map((folder) => `--exclude=${folder}`);
  return {
    name,
    inputs: [...packages, ...suites, ...alone, ...excluded, readFileSync('/etc/os-release', 'utf8')],
    async make(output: string, scratch: string): Promise<void> {
      layOut(output, MERGED);
      for (const file of await download(packages, options, scratch)) {
        const unpack = 'set -o pipefail; dpkg-deb --fsys-tarfile "$0" | tar -x --keep-directory-symlink "$@"';
        await command('bash', ['-c', unpack, file, '-C', output, ...excluded]);
      }
    },
  };
}

async function download(
  packages: string[],
  { suites = [], alone = [] }: DebianOptions,
  scratch: string,
): Promise<string[]> {
  for (const folder of ['lists', 'archives']) mkdirSync(join(scratch, folder, 'partial'), { recursive: true });
  writeFileSync(join(scratch, 'status'), '');
  // The hooks of the host's configuration would act on the host's own lists.
  const settings = `#clear APT::Update;
    Dir::State "."; Dir::State::status "./status"; Dir::State::lists "./lists";
    Dir::Cache "./"; Dir::Cache::archives "./archives"; APT::Sandbox::User "root";`;
  const sources = suites.length > 0 ? 'Dir::Etc::sourcelist "./sources.list"; Dir::Etc::sourceparts "-";' : '';
  writeFileSync(join(scratch, 'sources.list'), suites.map((suite) => `deb ${ARCHIVE} ${suite} main\n`).join(''));
  writeFileSync(join(scratch, 'apt.conf'), `${settings} ${sources}`.replaceAll('".', `"${scratch}`));
  const archives = join(scratch, 'archives');
  const apt = (...args: string[]): Promise<string> =>
    command('apt-get', ['-c', join(scratch, 'apt.conf'), ...args], { cwd: archives });
  await apt('update');
  await apt('install', '--yes', '--download-only', '--no-install-recommends', ...packages);
  if (alone.length > 0) await apt('download', ...alone);
  return readdirSync(archives).flatMap((file) => (file.endsWith('.deb') ? [join(archives, file)] : []));
}
