import assert from 'node:assert/strict';
import { userVolumesCheck } from '../../../operations/src/checks/userVolumes';
import { runChecks } from '../../../operations/src/checks/runner';
import { stepSettings } from '../../../operations/src/runtime/contract/settings';
import { type TalosVolume } from '../../../operations/src/clients/talosOutput';
import { setTaints } from '../../../operations/src/node/taints';
import { LEASE } from '../support/world';
import { admitting, LivedIn } from './livedIn';
import { KEPT, NodeSteps } from './nodeSteps';
import { KEEPS_DISK } from '../support/preflight';
import { isOnDataDisk, keptPlaces } from '../../../operations/src/storage/dataDisk';

const ON_DATA_DISK = { phase: 'ready', disk: '/dev/sdb' };
const RAW: TalosVolume = { id: 'r-lvm', phase: 'ready', disk: '/dev/sda' };

describe('data counts as kept only if that is proven', () => {
  let home: LivedIn;
  let w1: NodeSteps;
  const machine = () => home.world.machine('w1');
  const isLost = async (why: RegExp): Promise<void> => {
    assert.match(await home.plan(['w1'], KEEPS_DISK), new RegExp(`^blocker w1 .*: last-copy: .*${why.source}`, 'm'));
    await assert.rejects(home.firstStep(KEEPS_DISK), why);
  };
  const isAllowed = async (how = {}): Promise<void> => {
    assert.doesNotMatch(await home.plan(['w1'], { ...KEEPS_DISK, ...how }), /blocker/);
    await home.firstStep({ ...KEEPS_DISK, ...how });
  };

  beforeEach(() => {
    home = new LivedIn();
    w1 = new NodeSteps(home.world, KEPT);
  });

  describe('a volume on a device', () => {
    beforeEach(() => home.volume('db', { csi: { driver: 'topolvm.io', volumeHandle: 'db' }, ...admitting('w1') }));

    it('is lost if the system disk has a raw volume', async () => {
      machine().moreVolumes = [RAW];
      await isLost(/raw volume lvm/);
    });

    it('is lost if a loop device has a volume group', async () => {
      machine().loopPools = ['/dev/loop7'];
      await isLost(/\/dev\/loop7/);
    });

    it('stays if the raw volume is on the data disk', async () => {
      machine().moreVolumes = [{ ...RAW, ...ON_DATA_DISK }];
      await isAllowed();
    });

    it('stays on a silent machine, unless the patches put a raw volume on the system disk', async () => {
      machine().reachable = false;
      home.world.proxmox.off.add(8011);
      assert.doesNotMatch(await home.plan(['w1'], KEEPS_DISK), /blocker/);
      const cluster = [
        { kind: 'VolumeConfig', name: 'EPHEMERAL', provisioning: { maxSize: '20GiB' } },
        { kind: 'RawVolumeConfig', name: 'lvm', provisioning: { diskSelector: { match: 'system_disk' } } },
      ];
      const { rawVolumeOnSystemDisk } = stepSettings({ rollout: {}, talos: { patches: { cluster } } });
      home.world.set({ rawVolumeOnSystemDisk: rawVolumeOnSystemDisk! });
      await isLost(/raw volume that a patch/);
    });
  });

  it('moves the replicas of LINSTOR away if the system disk has a raw volume', async () => {
    machine().moreVolumes = [RAW];
    for (const node of ['w1', 'w2']) home.world.linstor.replica('pvc-1', node, 10);
    await w1.leave('turn', 'drain', 'evacuation');
    assert.deepEqual(home.world.linstor.on('w1'), []);
  });

  it('counts a directory as lost if its user volume is ready, but not mounted', async () => {
    home.volume('photos', { local: { path: '/var/mnt/data/photos' }, ...admitting('w1') });
    machine().moreVolumes = [{ id: 'u-data', ...ON_DATA_DISK, unmounted: true }];
    await isLost(/default\/photos/);
  });

  describe('a directory of a broken machine', () => {
    const PHOTOS = { path: '/var/mnt/data/photos' };
    const dies = (): void => {
      home.world.ready('w1', false);
      machine().reachable = false;
    };
    beforeEach(() => home.world.set({ dataMounts: { w1: ['/var/mnt/data'] } }));

    it('stays if its configuration mounts it from the data disk', async () => {
      home.volume('photos', { local: PHOTOS, ...admitting('w1') });
      home.volume('mail', { hostPath: { path: '/var/mnt/data/mail', type: 'DirectoryOrCreate' }, ...admitting('w1') });
      dies();
      await isAllowed();
    });

    it('stays if Talos cannot mount /var', () => {
      const volumes = [
        { id: 'EPHEMERAL', phase: 'failed', disk: '/dev/sda' },
        { id: 'u-data', ...ON_DATA_DISK, unmounted: true as const },
      ];
      assert.ok(isOnDataDisk({ ...PHOTOS, needsDirectory: true }, keptPlaces(volumes, [], ['/var/mnt/data'])));
    });

    it('is lost if the machine shows that only this volume is not mounted', async () => {
      home.volume('photos', { local: PHOTOS, ...admitting('w1') });
      machine().moreVolumes = [{ id: 'u-data', ...ON_DATA_DISK, unmounted: true }];
      await isLost(/default\/photos/);
    });

    for (const [title, spec] of Object.entries({
      'is below another mount point': { local: { path: '/var/mnt/cache/photos' } },
      'may have been created by the container runtime': { hostPath: PHOTOS },
    }))
      it(`is lost if it ${title}`, async () => {
        home.volume('photos', { ...spec, ...admitting('w1') });
        dies();
        await isLost(/default\/photos/);
      });
  });

  describe('an encrypted volume', () => {
    const encrypted = (keys: string[], more = {}, disk = '/dev/sdb'): void => {
      const encryption = { keys, lockedToState: false, unwritten: [], ...more };
      machine().moreVolumes = [{ id: 'u-data', phase: 'ready', disk, encryption }];
    };

    it('blocks while Talos has opened it with a key that is locked to the system disk', async () => {
      encrypted(['nodeID'], { lockedToState: true });
      await home.refuses('volume-key-lost', KEEPS_DISK, /lockToState: true.*prox-ops roll --nodes w1/s);
    });

    it('blocks if its only key is in the TPM, or its other key was never written', async () => {
      encrypted(['tpm']);
      await home.refuses('volume-key-lost', KEEPS_DISK, /VM's TPM/);
      encrypted(['kms', 'tpm'], { unwritten: ['error adding key slot 1 *keys.KMSKeyHandler: no route'] });
      await home.refuses('volume-key-lost', KEEPS_DISK, /KMSKeyHandler: no route/);
    });

    it('blocks if its key is made from a UUID that changes', async () => {
      encrypted(['nodeID']);
      const node = { ...home.world.inputs('w1', KEPT).node, uuid: 'another' };
      w1.run.ctx.change = { action: 'replace', next: { node } };
      await assert.rejects(w1.leave('turn'), /VM's UUID/);
      await isAllowed();
    });

    it('is checked again right before the VM is deleted', async () => {
      await w1.leave('turn', 'drain', 'evacuation');
      encrypted(['nodeID'], { lockedToState: true });
      await assert.rejects(w1.leave('gate'), /lockToState/);
    });

    it('does not block a change in place', async () => {
      encrypted(['nodeID'], { lockedToState: true });
      await isAllowed({ action: 'upgrade' });
    });

    it('does not block on the system disk', async () => {
      encrypted(['tpm'], { lockedToState: true }, '/dev/sda');
      await isAllowed();
    });
  });

  describe('a new machine', () => {
    const FAILED = { id: 'u-large', phase: 'failed', disk: '', error: '1 have not enough space' };
    const named = /\/var\/mnt\/large is not mounted \(failed: 1 have not enough space\)/;

    it('gets no pods while a volume that it had is ready, but not mounted', async () => {
      Object.assign(machine(), { dataDisk: 'a1', userVolumes: ['data'] });
      await w1.leave('turn', 'drain', 'evacuation', 'gate');
      Object.assign(machine(), { userVolumes: [], moreVolumes: [{ id: 'u-data', ...ON_DATA_DISK, unmounted: true }] });
      await assert.rejects(w1.join('drain'), /Talos has not mounted \/var\/mnt\/data/);
    });

    it('is not held back by the UUID of swap in the lease of an earlier release', async () => {
      Object.assign(machine(), { dataDisk: 'a1', moreVolumes: [{ id: 's-swap', ...ON_DATA_DISK }] });
      await w1.leave('turn', 'drain', 'evacuation', 'gate');
      const { annotations } = home.world.kubernetes.at(LEASE).metadata;
      annotations['prox-ops.io/data-disk'] = JSON.stringify({ paths: [], contents: ['a1', 'swap'] });
      machine().dataDisk = 'b1';
      await assert.rejects(w1.join('drain'), /missing: a1/);
      machine().dataDisk = 'a1';
      await w1.join('drain');
    });

    it('names a volume that Talos cannot create, and so does the health check', async () => {
      machine().moreVolumes = [FAILED];
      await w1.join('gate');
      assert.match(home.world.log, named);
      const { summary } = await home.world.clock.run(runChecks(await home.context(), [userVolumesCheck]));
      assert.match(summary, new RegExp(`^0/1 checks passed; volumes: w1: ${named.source}$`));
    });
  });

  describe('a LINSTOR satellite', () => {
    const isTainted = (): boolean => JSON.stringify(home.world.node('w1').spec ?? {}).includes('out-of-service');
    const piraeus = (deletionPolicy: string, tolerations: object[] = []): void => {
      const { kubernetes } = home.world;
      kubernetes.put('/apis/piraeus.io/v1/linstorclusters/linstor', { spec: { tolerations } });
      kubernetes.put('/apis/piraeus.io/v1/linstorsatellites/w1', {
        spec: { deletionPolicy, clusterRef: { name: 'linstor' } },
      });
    };
    const dies = (): void => {
      home.world.kubernetes.at('/api/v1/nodes/w1').status.conditions = [{ type: 'Ready', status: 'Unknown' }];
      home.world.proxmox.off.add(home.world.inputs('w1').node.vmId);
    };

    for (const policy of ['Delete', 'Evacuate'])
      it(`blocks the replacement of its dead node with deletionPolicy: ${policy}`, async () => {
        piraeus(policy);
        dies();
        await home.refuses(
          'linstor-satellite-deleted',
          KEEPS_DISK,
          new RegExp(`deletionPolicy: ${policy}.*deletionPolicy: Retain`, 's'),
        );
      });

    it('is not given up if its node dies after the first step', async () => {
      piraeus('Delete');
      await isAllowed();
      dies();
      await assert.rejects(w1.leave('drain'), /out-of-service.*deletionPolicy: Delete/);
      assert.equal(isTainted(), false);
    });

    for (const [policy, tolerations] of [
      ['Retain', []],
      ['Delete', [{ operator: 'Exists' }]],
    ] as const)
      it(`survives the taint with ${policy} and ${tolerations.length} tolerations`, async () => {
        piraeus(policy, [...tolerations]);
        dies();
        await w1.leave('turn', 'drain');
        assert.equal(isTainted(), true);
      });

    it('is not given up for a NoExecute taint of the stack file', async () => {
      piraeus('Delete');
      const taint = (effect: string) => setTaints(home.world.kubernetes, 'w1', [{ key: 'gpu', effect }]);
      await assert.rejects(taint('NoExecute'), /taint gpu.*deletionPolicy: Delete/);
      await taint('NoSchedule');
    });
  });
});
