import assert from 'node:assert/strict';
import { KubernetesError } from '../../../../../operations/src/clients/kubernetes';
import { StorageWorld } from '../../../storage/world';
import { NodeSteps } from '../../../storage/nodeSteps';

const API = '/apis/longhorn.io/v1beta2/namespaces/longhorn-system';
const NODE = `${API}/nodes/w1`;
const NOW = '2026-11-21T12:00:00Z';

/** Longhorn refuses a directory whose disk was replaced by an empty one, until its entry is recreated. */
describe("Longhorn's disks of a replaced node", () => {
  let world: StorageWorld;

  beforeEach(() => {
    world = new StorageWorld();
    machine('machine-1');
    const disk = { path: '/var/lib/longhorn', allowScheduling: true, storageReserved: 5, tags: ['ssd'] };
    world.kubernetes.put(NODE, {
      metadata: { namespace: 'longhorn-system' },
      spec: { disks: { default: disk } },
      status: { diskStatus: { default: { diskUUID: 'a1', storageScheduled: 1, conditions: [condition('True')] } } },
    });
    world.kubernetes.put(`${API}/nodes/w2`, {
      metadata: { namespace: 'longhorn-system' },
      status: { diskStatus: { default: { diskUUID: 'b1', conditions: [condition('True')] } } },
    });
    for (const [node, diskID] of Object.entries({ w1: 'a1', w2: 'b1' }))
      world.kubernetes.put(`${API}/replicas/pvc-1-r-${node}`, {
        metadata: { namespace: 'longhorn-system' },
        spec: { volumeName: 'pvc-1', nodeID: node, diskID, diskPath: disk.path, healthyAt: NOW, failedAt: '' },
      });
  });

  const condition = (status: string, reason = ''): object => ({ type: 'Ready', status, reason });
  const machine = (machineID: string): void => {
    const { status, ...node } = world.kubernetes.at('/api/v1/nodes/w1');
    world.kubernetes.put('/api/v1/nodes/w1', {
      ...node,
      status: { ...status, nodeInfo: { ...status.nodeInfo, machineID } },
    });
  };
  const leaves = (node = {}): Promise<void> => new NodeSteps(world, node).leave('turn', 'drain', 'gate');
  const returns = (node = {}): Promise<unknown> => new NodeSteps(world, node).join('drain', 'turn');
  const disks = (): object => world.kubernetes.at(NODE).spec.disks as object;

  /** What Longhorn does every 30 seconds: its webhook accepts no removal of a disk that is in use. */
  function longhorn(): void {
    const { spec, status, ...node } = world.kubernetes.at(NODE);
    const replicas = world.kubernetes.paths().filter((path) => path.startsWith(`${API}/replicas/`));
    const before = status.diskStatus as Record<string, { diskUUID: string }>;
    const diskStatus = Object.fromEntries(
      Object.keys(spec.disks as object).map((name) => {
        const { diskUUID } = before[name] ?? { diskUUID: 'c1' };
        const storageScheduled = replicas.filter((path) => world.kubernetes.at(path).spec.diskID === diskUUID).length;
        const ready = diskUUID === 'c1' ? condition('True') : condition('False', 'DiskFilesystemChanged');
        return [name, { diskUUID, storageScheduled, conditions: [ready] }];
      }),
    );
    world.kubernetes.put(NODE, { ...node, spec, status: { diskStatus } });
    world.clock.after(30_000, longhorn);
  }

  it('are recreated without the replicas that were deleted with the old disk', async () => {
    await leaves();
    machine('machine-2');
    world.clock.after(30_000, longhorn);
    await returns();
    const disk = { path: '/var/lib/longhorn', allowScheduling: true, storageReserved: 5, tags: ['ssd'] };
    assert.deepEqual(disks(), { 'default-new': disk });
    assert.deepEqual(
      world.kubernetes.paths().filter((path) => path.includes('/replicas/')),
      [`${API}/replicas/pvc-1-r-w2`],
    );
    assert.match(world.log, /new disk in \/var\/lib\/longhorn/);
  });

  it('are also recreated if the VM was gone before the run, as on a dead host', async () => {
    world.proxmox.vms.delete(world.inputs('w1').node.vmId);
    world.ready('w1', false);
    await leaves();
    world.ready('w1', true);
    machine('machine-2');
    world.clock.after(30_000, longhorn);
    await returns();
    assert.deepEqual(Object.keys(disks()), ['default-new']);
  });

  it('are recreated on the system disk, even if a dead machine could not say what is on its data disk', async () => {
    world.proxmox.off.add(8011);
    await leaves({ keepsDataDisk: true });
    world.proxmox.off.delete(8011);
    machine('machine-2');
    world.clock.after(30_000, longhorn);
    await returns({ keepsDataDisk: true });
    assert.deepEqual(Object.keys(disks()), ['default-new']);
  });

  it('are named when a node with the name of a removed one joins', async () => {
    longhorn();
    await returns();
    assert.match(world.log, /\/var\/lib\/longhorn of w1/);
  });

  it('stay as they are if the VM was not deleted, or if they are on the data disk that it keeps', async () => {
    await leaves();
    await returns();
    world.machine('w1').userVolumes = ['longhorn'];
    const disk = { path: '/var/mnt/longhorn', allowScheduling: true };
    world.kubernetes.put(NODE, { ...world.kubernetes.at(NODE), spec: { disks: { default: disk } } });
    await leaves({ keepsDataDisk: true });
    machine('machine-2');
    await returns({ keepsDataDisk: true });
    assert.deepEqual(disks(), { default: disk });
  });

  it('keep their replicas if a dead machine could not say which of them are on the data disk that it keeps', async () => {
    const disk = { path: '/var/mnt/longhorn', allowScheduling: true };
    world.kubernetes.put(NODE, { ...world.kubernetes.at(NODE), spec: { disks: { default: disk } } });
    world.proxmox.off.add(8011);
    await leaves({ keepsDataDisk: true });
    world.proxmox.off.delete(8011);
    world.machine('w1').userVolumes = ['longhorn'];
    machine('machine-2');
    // Longhorn looks at the directory before the disk is mounted there.
    world.clock.after(1_000, longhorn);
    await returns({ keepsDataDisk: true });
    assert.ok(world.kubernetes.at(`${API}/replicas/pvc-1-r-w1`));
  });

  it('stop the rollout until the claim of a lost volume is deleted', async () => {
    world.volume('cache', { csi: { driver: 'driver.longhorn.io', volumeHandle: 'pvc-1' } });
    world.kubernetes.remove(`${API}/replicas/pvc-1-r-w2`);
    world.set({ expendableVolumes: ['data/cache@*'] });
    await assert.rejects(leaves(), /The node was not changed.*\nNext: .*delete its claim and its volume/);
    // A broken node is replaced anyway.
    world.ready('w1', false);
    await leaves();
    world.ready('w1', true);
    machine('machine-2');
    longhorn();
    world.kubernetes.onWrite = (line) => {
      if (line.includes('/replicas/')) throw new KubernetesError(422, 'Invalid', 'webhook denied the request', line);
    };
    await assert.rejects(returns(), /Next: delete .*data\/cache/);
    assert.notEqual(world.lease()?.spec.holderIdentity, '');
    world.kubernetes.remove(`${API}/replicas/pvc-1-r-w1`);
    await returns();
    assert.equal(world.kubernetes.at(NODE).spec.disks['default-new'].allowScheduling, true);
  });

  it('are reported if Longhorn does not accept the new ones', async () => {
    await leaves();
    machine('machine-2');
    await returns();
    assert.match(world.log, /Recreate them.*default/);
    assert.equal(world.lease()?.spec.holderIdentity, '');
  });
});
