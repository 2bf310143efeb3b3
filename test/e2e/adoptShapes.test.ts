import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { editStack, generations, setKey } from '../support/engine-cluster';
import { HandmadeLab, QUICK } from '../support/handmade-lab';
import { assertInvariants } from '../support/invariants';
import { inNewForm } from '../support/new-form';
import { PUBLIC_CLUSTERS, type PublicCluster } from '../support/public-clusters';
import { adoptUnnoticed, assertNothingToDo, inLab } from '../support/public-lab';

/* Sidero's guide is in adoptIso, and the cluster with LINSTOR in adoptLinstor. */
const { cloudInit, bond, staticByName, dashboard, appliance, module: fromModule } = PUBLIC_CLUSTERS;

describe('common kinds of cluster', function () {
  this.timeout(20 * 60_000);
  let lab: HandmadeLab;

  function adopts(name: string, kind: PublicCluster & { lost?: string[] }, more = (): void => undefined): void {
    describe(name, () => {
      before(async () => void (lab = await HandmadeLab.start(142, inLab(kind))));
      after(() => lab?.engine.close());
      it('is adopted without a restart, and then has an empty plan', () => adoptUnnoticed(lab, [], kind.lost));
      more();
    });
  }

  for (const [name, kind] of Object.entries({ cloudInit, bond, staticByName, dashboard, appliance }))
    adopts(name, kind);

  /** Adds a sysctl. @returns what `up` has printed. */
  async function getsSettingWithoutRestart(): Promise<string> {
    const boots = () => lab.spec.nodes.map(({ name }) => lab.engine.lab.parts.talos.byNode(name)?.bootId);
    const before = boots();
    const at = ['config', 'prox-ops:talos', 'patches', 'cluster'];
    setKey(lab.engine, 'rollout', { healthPasses: 1, watchTime: 0, firstWatchTime: 0 });
    editStack(lab.engine, (file) => file.addIn(at, { machine: { sysctls: { 'vm.max_map_count': '262144' } } }));
    const output = await lab.proxOps(0, 'up', '--yes');
    for (const node of lab.spec.nodes) assert.match((await lab.machine(node)).configuration, /max_map_count/);
    assert.deepEqual(boots(), before);
    await assertNothingToDo(lab);
    return output;
  }

  adopts('in the form of Talos 1.14', { ...dashboard, talos: 'v1.14.4', rewrite: inNewForm }, () => {
    it('gets a setting without a restart, and says that its documents are rewritten', async () => {
      assert.match((await lab.machine(lab.spec.nodes[0])).configuration, /kind: KubeletConfig/);
      assert.match(await getsSettingWithoutRestart(), /documents:[^]*DiscoveryIdentityConfig/);
      assert.doesNotMatch((await lab.machine(lab.spec.nodes[0])).configuration, /kind: KubeletConfig/);
    });
  });

  const maintained: PublicCluster = {
    ...dashboard,
    vm: ({ role }) => ({
      ...dashboard.vm(),
      ...(role === 'worker' && {
        scsi0: 'local-lvm:disk-0,size=32G,iothread=1,mbps_rd=400,serial=boot',
        scsi1: 'local-lvm:disk-1,size=60G,backup=0,iops_wr=900',
        rng0: 'source=/dev/hwrng',
        hotplug: 'disk,network',
        localtime: '1',
        tags: 'gpu',
      }),
    }),
    patches: ({ name }) => [
      { apiVersion: 'v1alpha1', kind: 'HostnameConfig', hostname: `${name}.example.org`, auto: 'off' },
      { machine: { features: { rbac: true } } },
    ],
  };

  adopts(
    'with an old feature flag, a disk without backups and a device without a key',
    { ...maintained, lost: ['rng0'] },
    () => {
      const worker = () => lab.spec.nodes[1] ?? assert.fail();
      const installer = async () => /(\w+)-installer/.exec((await lab.machine(worker())).configuration)?.[1];

      it('has the configuration of each machine in the state, also after another update', async () => {
        await lab.proxOps(0, 'up');
        const { stdout } = await lab.engine.pulumi(['stack', 'export']);
        assert.equal(stdout.match(/"foundConfiguration": \{[^}]*"ciphertext"/g)?.length, 2);
      });

      it('gets a setting without a restart, and keeps its installer and its disk', async () => {
        await getsSettingWithoutRestart();
        assert.doesNotMatch((await lab.engine.pulumi(['stack', 'export'])).stdout, /foundConfiguration/);
        assert.equal(await installer(), 'metal');
        assert.match((await lab.machine(worker())).configuration, /hostname: work\.example\.org/);
        assert.match(String((await lab.machine(worker())).vm['scsi1']), /backup=0/);
      });

      it('names the installer of a clone after a replacement', async () => {
        assert.match(await lab.proxOps(2, 'roll', '--yes', '--replace', 'work'), /rng0/);
        await lab.proxOps(0, 'roll', '--yes', '--replace', 'work', '--set', 'rollout.acceptMissing=work:rng0');
        const { hotplug, localtime } = (await lab.machine(worker())).vm;
        assert.deepEqual([hotplug, String(localtime)], ['disk,network', '1']);
        assert.equal(await installer(), 'nocloud');
        assert.match(String((await lab.machine(worker())).vm['scsi1']), /backup=0/);
        assert.equal(readFileSync(lab.engine.stackFile, 'utf8').match(/platform: metal/g)?.length, 1);
        await assertNothingToDo(lab);
      });

      it('has given the new VM the speed limits of the old one, and changes one without a restart', async () => {
        const disks = async () => {
          const { vm } = await lab.machine(worker());
          return [vm['scsi0'], vm['scsi1']].flatMap((disk) =>
            String(disk)
              .match(/(mbps|iops)\w+=\d+|serial=boot/g)
              ?.sort(),
          );
        };
        assert.deepEqual(await disks(), ['mbps_rd=400', 'serial=boot', 'iops_wr=900']);
        const boot = () => lab.engine.lab.parts.talos.byNode('work')?.bootId;
        const before = boot();
        setKey(lab.engine, 'roles.worker.vm.disks.system.mbps_rd', 200);
        await lab.proxOps(0, 'up', '--yes');
        assert.deepEqual([await disks(), boot()], [['mbps_rd=200', 'serial=boot', 'iops_wr=900'], before]);
        await assertNothingToDo(lab);
      });

      it('shows in the plan of a new worker what only its peer has', async () => {
        const { host, address } = worker();
        setKey(lab.engine, 'nodes.work.labels', { zigbee: 'stick' });
        setKey(lab.engine, 'nodes.added', { role: 'worker', vmId: 109, host, address: address.replace(/\d+$/, '9') });
        assert.match(
          await lab.proxOps(0, 'plan'),
          /configuration of added, compared with work:\s+machine.nodeLabels.zigbee: stick/,
        );
      });
    },
  );

  adopts('module', fromModule, () => {
    const [WORKER, VM_ID] = ['talos-w1', 104];
    const dataDisks = () => lab.engine.lab.parts.proxmox.hardware(VM_ID)?.disks.slice(1) ?? [];
    const options = () => {
      const { config } = lab.engine.lab.parts.proxmox.site.vms.find(VM_ID) ?? assert.fail();
      return ['virtio1', 'sata1'].map((key) => config[key]?.match(/\b(serial=\w+|cache=write\w+|ssd=1|discard=on)/g));
    };

    it('returns a worker to service whose VM cannot be deleted, and then has an empty plan', async () => {
      const { world, parts } = lab.engine.lab;
      const { config } = parts.proxmox.site.vms.find(VM_ID) ?? assert.fail();
      const before = generations(lab.engine);
      const stop = world.events.subscribe((event) => {
        if (event.type === 'vm.stopped' && event.vmid === VM_ID) config['protection'] = '1';
      });
      await lab.proxOps(4, 'roll', '--yes', '--replace', WORKER, ...QUICK).finally(stop);
      delete config['protection'];
      await lab.proxOps(0, 'abort', '--yes');
      assert.deepEqual([generations(lab.engine), dataDisks().length], [before, 2]);
      await assertNothingToDo(lab);
    });

    it("gives a worker's next VM its disks on VirtIO and SATA, with their data, serial numbers and options", async () => {
      const before = generations(lab.engine);
      for (const { slot, content } of dataDisks()) content.state['photos'] = slot;
      lab.watch();
      const output = await lab.proxOps(0, 'roll', '--yes', '--replace', WORKER, ...QUICK);
      assert.match(output, /its data disk has the same contents as before/);
      assert.notEqual(generations(lab.engine)[WORKER], before[WORKER]);
      const kept = Object.fromEntries(dataDisks().map(({ slot, content }) => [slot, content.state['photos']]));
      assert.deepEqual(kept, { virtio1: 'virtio1', sata1: 'sata1' });
      assert.deepEqual(options(), [['discard=on'], ['cache=writeback', 'serial=photos', 'ssd=1']]);
      const refreshed = await lab.engine.pulumi(['refresh', '--yes']);
      assert.equal(refreshed.code, 0, refreshed.output);
      await assertNothingToDo(lab);
      await assertInvariants(lab.engine);
    });
  });
});
