import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { appendFileSync, cpSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { POD_SECURITY } from '../../config/automation/pods';
import { command } from '../../lab/real/command';
import { layOut } from '../../lab/real/layout';
import { testAddress } from '../support/network';
import { REPOSITORY } from '../support/stack-files';
import { standInBases } from './bases';
import { type Downloads, HOSTS, PLUGINS, serveDownloads } from './downloads';
import { cloneFiles, COMPILED, CREDENTIALS, installedPaths, isInContext } from './files';
import { Podman, requireHost } from './podman';
import { rollouts } from './rollouts';

const TARGETS = ['driver', 'runner'];
const SECRET = `dummy-${randomUUID()}`;

/** A clone that only its owner can read, with credentials in every folder. @returns its files. */
async function usedClone(clone: string): Promise<string[]> {
  const files = cloneFiles();
  for (const file of files) cpSync(join(REPOSITORY, file), join(clone, file));
  const folders = new Set([...files.map(dirname), ...COMPILED, '.git', 'node_modules', 'driver/node_modules']);
  const planted = [...folders].flatMap((folder) => CREDENTIALS.map((name) => join(folder, name)));
  layOut(clone, { texts: Object.fromEntries(planted.map((file) => [file, SECRET])) });
  appendFileSync(join(clone, '.npmrc'), `//packages.test/:_authToken=${SECRET}\n`);
  await command('chmod', ['-R', 'go=', clone]);
  return [...files, ...planted];
}

function developmentPackages(): string[] {
  const { packages } = JSON.parse(readFileSync(join(REPOSITORY, 'package-lock.json'), 'utf8')) as {
    packages: Record<string, { dev?: boolean; devOptional?: boolean }>;
  };
  const marked = Object.entries(packages).flatMap(([path, { dev, devOptional }]) => (dev || devOptional ? [path] : []));
  return [...marked, 'node_modules/@prox-ops/lab', 'node_modules/@peculiar/x509'];
}

function lines(text: string): string[] {
  return text.match(/.+/g)?.sort() ?? [];
}

describe('the images of the Containerfile', function () {
  this.timeout(60 * 60_000);
  requireHost();
  const folder = mkdtempSync(join(tmpdir(), 'prox-ops-image-'));
  const address = testAddress(126, '0.1');
  const podman = new Podman(folder, Object.fromEntries(HOSTS.map((host) => [host, address])));
  const clone = join(folder, 'clone');
  let downloads: Downloads | undefined;
  let files: string[];

  before(async () => {
    downloads = await serveDownloads(address);
    const bases = await standInBases(podman, join(folder, 'bases'), downloads.authority);
    files = await usedClone(clone);
    for (const target of TARGETS) await podman.build(`localhost/${target}`, clone, `--target=${target}`, ...bases);
    // A run must need no download.
    downloads.close();
  });

  after(async () => {
    downloads?.close();
    await podman.succeeds(['rm', '--all', '--force']);
    rmSync(folder, { recursive: true, force: true });
  });

  it('are built from the files that the quick test expects', async () => {
    const [recipe, output] = [join(folder, 'Containerfile'), join(folder, 'context')];
    layOut(folder, { texts: { Containerfile: 'FROM scratch\nCOPY . .\n' } });
    await podman.build('localhost/context', clone, `--file=${recipe}`, `--output=${output}`);
    const found = await command('find', [output, '-type', 'f', '-printf', '%P\n']);
    assert.deepEqual(lines(found), files.filter(isInContext).sort());
  });

  for (const target of TARGETS)
    describe(target, () => {
      const shell = async (script: string): Promise<string[]> =>
        lines(await podman.run({ image: `localhost/${target}` }, 'sh', '-ec', script));

      it('starts its programs as the user of our pods, with a read-only root', async () => {
        assert.deepEqual(await shell('id -u; test ! -w /tmp'), [`${POD_SECURITY.runAsUser}`]);
        await shell('whoami; prox-ops --version; pulumi version; talosctl version --client; sops; git version; npm -v');
      });

      it('has no credential, and nothing in /opt that its user cannot read', async () => {
        // Exit code 1 means that grep has read everything, and found nothing.
        assert.deepEqual(await shell(`grep -rlF ${SECRET} /opt /usr/local /home /tmp || test $? = 1`), []);
        await shell('test ! -e /source');
      });

      it('has only the listed files', async () => {
        const made = [...COMPILED, 'node_modules'].map((path) => `-path ./${path}`).join(' -o ');
        const found = await shell(
          `cd /opt/prox-ops; find . \\( \\( ${made} \\) -prune -o ! -type d \\) -printf '%P\\n'`,
        );
        assert.deepEqual(found, [...installedPaths(), 'node_modules'].sort());
      });

      it('has no development package, and only the plugins of a cluster', async () => {
        const found = new Set(await shell('cd /opt/prox-ops; find node_modules ! -type f ! -empty'));
        assert.deepEqual(
          developmentPackages().filter((path) => found.has(path)),
          [],
        );
        const plugins = PLUGINS.map(({ name, version }) => `resource-${name}-v${version}/`);
        assert.deepEqual(await shell('cd "$PROX_OPS_PLUGINS"; ls -d */'), plugins.sort());
      });
    });

  describe('with a cluster', () => rollouts(podman, folder));
});
