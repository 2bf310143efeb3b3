import assert from 'node:assert/strict';
import { mkdirSync, readdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { generateX25519Identity, identityToRecipient } from 'age-encryption';
import { NEWEST as NEW, PREVIOUS } from '../../../lab/real/site';
import { REPOSITORY } from '../../support/stack-files';
import { eventually, inPhotos, MINUTE, RealLab, startPhotos } from '../harness';

const WORKER = 'lab-work-1';
/** What the lab sets, and a new laptop does not have. */
const ACCESS = ['PULUMI_BACKEND_URL', 'PULUMI_CONFIG_PASSPHRASE_FILE', 'PULUMI_STACK', 'PROXMOX_VE_API_TOKEN'];

/** Each test continues with the cluster of the one before it. */
describe('backups of one control plane and one worker on real Talos', function () {
  this.timeout(15 * MINUTE);
  this.bail(true);
  let lab: RealLab;
  const safe = (name: string): string => join(lab.target.directory.kubernetes, name);
  const onLaptop = ['env', ...ACCESS.map((name) => `--unset=${name}`), 'prox-ops'];
  const proxOps = (...args: string[]): Promise<string> => lab.succeeds('run', ...onLaptop, ...args);
  const restore = (name: string): Promise<string> => proxOps('restore', safe(name), '--identity', safe('key.txt'));
  const photos = (script: string) => inPhotos(lab, script);

  before(async function () {
    // A new machine compiles Talos first.
    this.timeout(45 * MINUTE);
    lab = await RealLab.startWith(PREVIOUS, 'test-restore', 1, 1);
  });
  after(() => lab?.close());

  /** Leaves a folder in which only `npm install` has run. */
  function loseLaptop(): void {
    const { project, state } = lab.target.directory;
    for (const folder of [project, state]) rmSync(folder, { recursive: true, force: true });
    const modules = join(project, 'node_modules');
    mkdirSync(modules, { recursive: true });
    for (const name of readdirSync(join(REPOSITORY, 'node_modules')))
      symlinkSync(join(REPOSITORY, 'node_modules', name), join(modules, name));
    symlinkSync(REPOSITORY, join(modules, 'prox-ops'));
  }

  /** Kills a restore as soon as it has written a path that matches this pattern. */
  async function killRestoreAt(path: string): Promise<void> {
    const script = '"$@" & for _ in $(seq 1200); do [ -e $0 ] && break; sleep 0.05; done; kill -KILL $!';
    await lab.succeeds(
      'run',
      'sh',
      '-c',
      script,
      path,
      ...onLaptop,
      'restore',
      safe('old.age'),
      '--identity',
      safe('key.txt'),
    );
  }

  it('saves an archive of a cluster with an application', async () => {
    const identity = await generateX25519Identity();
    mkdirSync(safe('archives'), { recursive: true });
    writeFileSync(safe('key.txt'), identity);
    lab.set('backup', { destination: safe('archives'), recipients: [await identityToRecipient(identity)], keep: 2 });
    lab.set(`nodes.${WORKER}.hardware.dataDisk`, 10);
    await lab.proxOps('up');
    await lab.proxOps('kubeconfig', lab.target.directory.kubeconfig, '--overwrite');
    await startPhotos(lab, WORKER);

    await lab.proxOps('backup');
    await lab.proxOps('backup', safe('old.age'));

    assert.match(await lab.proxOps('status'), /Backup: \S+ old, \S+old\.age/);
  });

  it('gives control back from an archive that is older than a replacement, and changes no machine', async () => {
    await lab.proxOps('release', NEW.talos);
    await lab.proxOps('roll', '--yes', '--nodes', 'lab-ctrl-1', '--strategy', 'replace');
    const before = await lab.machines();
    loseLaptop();
    await killRestoreAt('Pulumi.lab.yaml');
    await killRestoreAt(join(process.env.XDG_STATE_HOME!, 'prox-ops/projects/*/snapshots'));

    assert.match(await restore('old.age'), /lab-ctrl-1 has changed after the backup/);
    assert.match(await restore('old.age'), /has a state of this cluster, which is kept/);

    assert.deepEqual(await lab.machines(), before);
  });

  it('then replaces only the node that is still outdated', async () => {
    const before = (await lab.machines()).map(({ generation }) => generation);

    const output = await proxOps('roll', '--yes', '--strategy', 'replace');

    assert.match(output, /Backup saved.*lab-work-1: replaced.*Backup saved/s);
    assert.equal(readdirSync(safe('archives')).length, 2);
    const after = (await lab.machines()).map(({ generation, talos }) => [before.includes(generation), talos]);
    assert.deepEqual(after, [
      [true, NEW.talos],
      [false, NEW.talos],
    ]);
    assert.equal(await photos('cat /photos/first'), 'beach\n');
  });

  it('brings the application back with its data after all VMs and the project were deleted', async () => {
    await lab.succeeds('run', 'tsx', join(__dirname, 'proxmox.ts'), WORKER, '900');
    loseLaptop();
    assert.deepEqual(await lab.machines(), []);

    assert.match(await restore('archives'), /with etcd from the archive: npx prox-ops rebuild/);
    await proxOps('restore-disk', WORKER, '--from', '900', '--yes');
    await proxOps('rebuild', '--yes');

    await eventually(async () => assert.equal(await photos('cat /photos/first'), 'beach\n'));
  });

  it('names the data disk that no backup job covers, and what it needs after a destroy', async () => {
    assert.match((await lab.command('run', ...onLaptop, 'verify', '--json')).stdout, /lab-work-1 \(no job for VM/);
    // Without --yes, it only shows its plan.
    assert.match((await lab.command('run', ...onLaptop, 'destroy')).stdout, /snapshot was saved and verified/);
  });
});
