import assert from 'node:assert/strict';
import { parse } from 'yaml';
import { obstaclesOf } from '../../../driver/features/adopt/obstacles';
import { FASTEST } from '../../../lab/world/durations';
import { TalosCli } from '../../../operations/src/clients/talos';
import { runProgram } from '../../../tools/process';
import { Site } from '../../lab/talos/site';

describe('the newest talosctl, with a machine of Talos 1.12', () => {
  let site: Site;
  let talos: TalosCli;
  before(async () => {
    site = await Site.open(FASTEST, 'v1.12.6');
    talos = new TalosCli(site.read('generated/talosconfig'), site.talosctlPath);
    site.start('control-1', 1);
    const version = () => site.run('version', '--insecure', '-n', site.address(1));
    await site.until('it answers', async () => (await version()).stderr.includes('maintenance mode'));
  });
  after(() => site?.close());

  it('reads its stage, its UUID and its disks in maintenance mode', async () => {
    const address = site.address(1);
    assert.equal((await talos.maintenanceStatus(address)).stage, 'maintenance');
    assert.equal(await talos.systemUuid(address), site.fleet.byNode('control-1')!.hardware.uuid.toLowerCase());
    assert.ok((await talos.maintenanceSpecs(address, 'disks')).some(({ dev_path }) => dev_path === '/dev/sda'));
  });

  it('pulls an image, and distinguishes a missing one from a registry that does not answer', async () => {
    const address = site.address(1);
    await site.configure('control-1', 1, 'controlplane');
    await site.eventually('version', '-n', address);
    const image = `registry.example.org/${'long/'.repeat(30)}app`;
    await talos.pullImage(address, `${image}:v1.2.3`, 'cri');
    assert.ok(site.eventsOf('api.write').some(({ path }) => path === '/machine.MachineService/ImagePull'));
    await assert.rejects(talos.pullImage(address, `${image}:v1.2.99`), { trouble: 'not-found' });
  });

  it('does not give the age of the machine as the reason for a failure', () =>
    assert.rejects(talos.specs(site.address(1), 'etcdmembershipstatuses'), ({ message }: Error) => {
      assert.match(message, /is not registered/);
      return !message.includes('older than');
    }));

  it('creates a post-quantum CA that keeps a cluster from being adopted, unlike its usual one', async () => {
    const obstacles = async (...flags: string[]): Promise<string> => {
      const { crt } = parse((await runProgram(site.talosctlPath, ['gen', 'secrets', '-o', '-', ...flags])).stdout).certs
        .os;
      const release = { talos: 'v1.15.0', kubernetes: 'v1.38.0' };
      const documents = [{ machine: { ca: { crt } } }];
      return obstaclesOf([{ name: 'cp', role: 'controlplane', ready: true, ...release, documents }]).join();
    };
    assert.match(await obstacles('--with-pqc'), /post-quantum CA/);
    assert.equal(await obstacles(), '');
  });
});
