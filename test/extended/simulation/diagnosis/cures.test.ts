import assert from 'node:assert/strict';
import { BadDay } from '../../../simulation/histories/badDays/badDay';
import type { Vm } from '../../../simulation/world/vm';

const GIB = 2 ** 30;

async function assertRuns(day: BadDay, line: string, exitCode = 0): Promise<string> {
  const ended = await day.run(line);
  assert.equal(ended.exitCode, exitCode, ended.printed);
  return ended.printed;
}

async function assertWhole({ site }: BadDay): Promise<void> {
  await site.inProxmox(() => undefined);
  assert.deepEqual([...site.flaws(), ...site.violations()], []);
}

function optionOf({ site }: BadDay, vmId: number, option: string): string {
  return String(site.proxmox.site.vms.find(vmId)?.config[option]);
}

describe('a control plane that is too small for its API server', function () {
  this.timeout(120_000);

  async function starved(isEnough: (day: BadDay, vm: Vm) => boolean, cluster = {}): Promise<BadDay> {
    const day = await BadDay.start(cluster);
    const { machines } = day.site.site.world;
    const serving = machines.controlPlanes.serving.bind(machines.controlPlanes);
    machines.controlPlanes.serving = () => serving().filter((name) => isEnough(day, machines.of(name)!));
    return day;
  }
  const hasMemory = (day: BadDay, vm: Vm): boolean => (day.site.site.world.settings.of(vm)?.memory ?? 8192) > 6144;
  const ONLY = { oneControlPlane: true };

  for (const [title, cluster] of [
    ['as the only one', ONLY],
    ['on each of three', {}],
  ] as const)
    it(`gets more memory from one roll, ${title}`, async () => {
      const day = await starved(hasMemory, cluster);
      day.edit({ 'roles.controlplane.memory': 8192 });
      await assertRuns(day, 'roll');
      await assertWhole(day);
    });

  it('gets more cores, also if a new release waits', async () => {
    const day = await starved((one, { vmId }) => optionOf(one, vmId, 'cores') === '4', ONLY);
    await assertRuns(day, 'release v1.13.0 --kubernetes v1.34.1');
    day.edit({ 'roles.controlplane.cores': 4 });
    await assertRuns(day, 'roll');
    await assertWhole(day);
  });

  it('gets a larger disk', async () => {
    const day = await starved((one, { vmId }) => optionOf(one, vmId, 'scsi0').includes('size=40G'), ONLY);
    day.edit({ 'roles.controlplane.disk': 40 });
    await assertRuns(day, 'roll');
    await assertWhole(day);
  });

  it('is the last one to be restarted if that does not help', async () => {
    const day = await starved(hasMemory);
    day.edit({ 'roles.controlplane.memory': 5120 });
    assert.match(await assertRuns(day, 'roll', 4), /c1 keeps its larger VM, but did not work/);
    assert.deepEqual(
      [101, 102, 103].map((vmId) => optionOf(day, vmId, 'memory')),
      ['5120', '4096', '4096'],
    );
  });

  it('is not restarted for less memory, nor if only this computer cannot reach its API', async () => {
    const day = await starved(hasMemory, ONLY);
    const { world } = day.site.site;
    day.edit({ 'roles.controlplane.memory': 3072, 'roles.controlplane.cores': 4 });
    await assertRuns(day, 'roll', 2);
    const { onSession } = world;
    world.onSession = (session) => {
      onSession(session);
      session.apiServers.notReady = () => Promise.resolve('no answer from 127.251.0.1:6443: no answer within 3 s');
    };
    day.edit({ 'roles.controlplane.memory': 8192 });
    await assertRuns(day, 'roll', 2);
    assert.equal(optionOf(day, 101, 'memory'), '4096');
  });
});

describe('a host without the memory for a stopped VM', function () {
  this.timeout(120_000);

  async function killed(host: string, vmId: number, cluster = {}): Promise<BadDay> {
    const day = await BadDay.start(cluster);
    const { byHand, site } = day.site.proxmox;
    await day.site.inProxmox(() => {
      site.hosts.find(host)!.memory = 32 * GIB;
      byHand.create({ name: 'games', host, running: true, options: { memory: '28672' } });
      byHand.stop(vmId);
    });
    return day;
  }

  for (const [node, host, vmId, cluster] of [
    ['w2', 'thor', 112, {}],
    ['c1', 'odin', 101, { oneControlPlane: true }],
  ] as const)
    it(`is named by status and by start, which still starts ${node}`, async () => {
      const day = await killed(host, vmId, cluster);
      const shortage = new RegExp(`${host} may run out of memory and stop a VM, because ${node} needs`);
      assert.match(await day.status(), shortage);
      assert.match(await assertRuns(day, 'start'), shortage);
      assert.ok(day.site.proxmox.site.vms.find(vmId)?.power);
    });
});

describe('a dead worker with a local volume', function () {
  this.timeout(120_000);

  const provisioning = { diskSelector: { match: '!system_disk' }, minSize: '10GB' };
  const PATCH = {
    'talos.patches.worker': [{ apiVersion: 'v1alpha1', kind: 'UserVolumeConfig', name: 'longhorn', provisioning }],
  };

  async function dies(day: BadDay): Promise<void> {
    const { api } = day.site.site.world;
    const matchExpressions = [{ key: 'kubernetes.io/hostname', operator: 'In', values: ['w2'] }];
    api.put('/api/v1/persistentvolumes/photos', {
      spec: {
        local: { path: '/var/mnt/longhorn/photos' },
        claimRef: { namespace: 'default', name: 'photos' },
        nodeAffinity: { required: { nodeSelectorTerms: [{ matchExpressions }] } },
      },
      status: { phase: 'Bound' },
    });
    await day.site.inProxmox(() => day.site.proxmox.byHand.stop(112));
  }

  it('is replaced without a consent if its configuration mounts the data disk there', async () => {
    const day = await BadDay.start();
    day.edit(PATCH);
    await assertRuns(day, 'roll');
    await dies(day);
    await assertRuns(day, 'roll --replace w2');
    await assertWhole(day);
  });

  it('needs the consent if only the stack file has that mount', async () => {
    const day = await BadDay.start();
    await dies(day);
    day.edit(PATCH);
    assert.match(await assertRuns(day, 'roll --replace w2', 2), /default\/photos/);
  });
});
