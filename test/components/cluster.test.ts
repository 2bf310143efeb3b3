/* eslint-disable @typescript-eslint/no-explicit-any -- inputs as providers get them, which have no types */
import assert from 'node:assert/strict';
import type { EngineEvent } from '@pulumi/pulumi/automation';
import { planCluster, targetOf } from '../../config/plan';
import { machinePatches } from '../../config/machines/machinePatches';
import { withRunChoices } from '../../config/run/nodeChoices';
import { phaseOf, PHASES } from '../../driver/run/phases';
import { configuration, Recording, TOKEN, type Registration } from './support/recording';

/** The engine's event for the start of an operation. */
function startOf(op: string, type: string, name: string): EngineEvent {
  const urn = `urn:pulumi:prod::prox-ops::${type}::${name}`;
  return { sequence: 1, timestamp: 0, resourcePreEvent: { metadata: { op, urn, type } } } as unknown as EngineEvent;
}

/** The production cluster after a change of its stack file. */
function recorded(change: (raw: Record<string, any>) => unknown): Promise<Recording> {
  return Recording.of(configuration(change));
}

const VM = 'proxmoxve:index/vmLegacy:VmLegacy';
const CONFIG = 'talos:machine/configurationApply:ConfigurationApply';

describe('the resources of the production cluster', () => {
  let recording: Recording;

  before(async () => {
    recording = await Recording.of(configuration());
  });

  it('are exactly these', () => {
    const counts: Record<string, number> = {};
    for (const { type } of recording.all)
      if (!/^(kubernetes:|prox-ops:addons:|pulumi:providers:kubernetes)/.test(type))
        counts[type] = (counts[type] ?? 0) + 1;
    assert.deepEqual(counts, {
      'prox-ops:cluster:Cluster': 1,
      'prox-ops:cluster:ControlPlane': 1,
      'prox-ops:node:TalosNode': 15,
      'prox-ops:talos:TalosSecrets': 1,
      'prox-ops:template:NodeTemplates': 1,
      'pulumi:providers:proxmoxve': 1,
      'pulumi:providers:talos': 1,
      'talos:imageFactory/schematic:Schematic': 2,
      'proxmoxve:download/file:File': 6,
      [VM]: 6 + 15,
      'talos:machine/secrets:Secrets': 1,
      [CONFIG]: 15,
      'talos:machine/bootstrap:Bootstrap': 1,
      'talos:cluster/kubeconfig:Kubeconfig': 1,
      'pulumi-nodejs:dynamic/prox-ops:NodeIdentity': 15,
      'pulumi-nodejs:dynamic/prox-ops:Mark': 1,
      'pulumi-nodejs:dynamic/prox-ops:DataDisk': 12,
      'pulumi-nodejs:dynamic/prox-ops:DataDiskSize': 12,
      'pulumi-nodejs:dynamic/prox-ops:DeletionGuard': 21,
      'pulumi-nodejs:dynamic/prox-ops:NodeReady': 15,
      'pulumi-nodejs:dynamic/prox-ops:EtcdMembership': 3,
      'pulumi-nodejs:dynamic/prox-ops:LinstorEvacuation': 15,
      'pulumi-nodejs:dynamic/prox-ops:NodeDrain': 15,
      'pulumi-nodejs:dynamic/prox-ops:HealthGate': 15,
    });
  });

  describe('templates', () => {
    it('have images and templates only on hosts that need the variant', () => {
      const names = recording.ofType('proxmoxve:download/file:File').map(({ name }) => name);
      assert.deepEqual(names.sort(), [
        'image-baldar-standard-v1.11.3',
        'image-heimdall-gpu-v1.11.3',
        'image-heimdall-standard-v1.11.3',
        'image-odin-standard-v1.11.3',
        'image-thor-gpu-v1.11.3',
        'image-thor-standard-v1.11.3',
      ]);
    });

    it('use uncompressed images named by release and schematic, which a changed size does not replace', () => {
      const { inputs, opts } = recording.get('image-thor-gpu-v1.11.3');
      assert.match(inputs.url, /\/nocloud-amd64\.raw$/);
      assert.equal(inputs.contentType, 'import');
      assert.equal(inputs.fileName, 'talos-v1.11.3-schematic-gp.raw');
      assert.equal(inputs.overwrite, false);
      assert.equal(opts.hooks?.beforeCreate?.length, 1);
    });

    it('boot from the imported disk, have a serial console, and are replaced when their image changes', () => {
      const { inputs, opts, dependsOn } = recording.get('template-a-thor-gpu');
      assert.deepEqual(inputs.bootOrders, ['scsi0']);
      assert.deepEqual(inputs.vga, { type: 'serial0' });
      assert.deepEqual(inputs.serialDevices, [{ device: 'socket' }]);
      assert.deepEqual(inputs.cdrom, { fileId: 'none', interface: 'ide3' });
      assert.equal(inputs.disks[0].importFrom, 'image-thor-gpu-v1.11.3-id');
      assert.ok(opts.replaceOnChanges?.includes('description'));
      assert.ok(opts.replaceOnChanges?.includes('disks[0].importFrom'));
      assert.deepEqual(dependsOn, ['image-thor-gpu-v1.11.3']);
      guarded(recording.get('template-a-thor-gpu'));
    });

    it('are deleted after their guards, like the VMs of nodes, whose configuration goes first', () => {
      for (const { name } of recording.ofType(VM))
        assert.ok(recording.get(`${name}-guard`).inputs.vm.startsWith(name), name);
      assert.ok(recording.get('k8s-work-1-config').dependsOn.includes('k8s-work-1-vm-guard'));
    });

    it('share an image between two slots with the same Talos release, and are created before any VM', async () => {
      const both = await recorded((raw) => (raw.releases.b = { talos: 'v1.11.3', kubernetes: 'v1.33.5' }));
      // In the state, an old VM may depend on the template of either slot.
      const last = both.created.findLastIndex((name) => /^template-.*(?<!-guard)$/.test(name));
      assert.ok(last < both.created.findIndex((name) => /^k8s-.*-vm$/.test(name)));
      assert.equal(both.ofType('proxmoxve:download/file:File').length, 6);
      assert.equal(both.ofType(VM).filter(({ name }) => name.startsWith('template-b-')).length, 6);
    });

    it('have schematics with sorted extensions and unsorted kernel arguments', async () => {
      const changed = await recorded((raw) => {
        raw.talos.kernelArgs = { gpu: ['console=ttyS0', 'apparmor=0'] };
        raw.talos.extensions.gpu.reverse();
      });
      const { schematic } = changed.get('schematic-gpu').inputs;
      assert.match(schematic, /extraKernelArgs:\n +- console=ttyS0\n +- apparmor=0/);
      assert.ok(schematic.indexOf('drbd') < schematic.indexOf('nvidia'));
      assert.ok(changed.get('schematic-gpu').opts.replaceOnChanges?.includes('schematic'));
      assert.equal(
        changed.get('schematic-standard').inputs.schematic,
        recording.get('schematic-standard').inputs.schematic,
      );
    });
  });

  describe('nodes', () => {
    it('give a GPU worker a fixed identity, three NICs, a mapped GPU, a system disk and a data disk', () => {
      const { inputs } = recording.get('k8s-work-4-vm');
      const plan = recording.plan.nodes.find(({ name }) => name === 'k8s-work-4');
      assert.equal(inputs.vmId, 8007);
      assert.deepEqual(inputs.smbios, { uuid: plan?.uuid });
      assert.deepEqual(
        inputs.networkDevices.map(({ bridge, vlanId }: any) => [bridge, vlanId]),
        [
          ['vmbr1', undefined],
          ['vmbr0', 62],
          ['vmbr0', 81],
        ],
      );
      assert.deepEqual(
        inputs.networkDevices.map(({ macAddress }: any) => macAddress),
        plan?.nics.map(({ mac }) => mac),
      );
      assert.equal(inputs.machine, 'q35');
      assert.deepEqual(inputs.hostpcis, [{ device: 'hostpci0', mapping: 'thor-gpu', pcie: true, rombar: true }]);
      assert.deepEqual(
        inputs.disks.map(({ interface: name, datastoreId, size }: any) => [name, datastoreId, size]),
        [
          ['scsi0', 'vms-ceph', 100],
          ['scsi1', 'local-lvm', 200],
        ],
      );
      assert.match(inputs.tags.join(), /^gpu,owner-[0-9a-f]{16}-8007,prox-ops,worker$/);
    });

    it("apply a node's hardware, firmware, startup, tags and trunk to its VM", async () => {
      const changed = await recorded((raw) => {
        Object.assign(raw.nodes['k8s-work-1'], {
          hardware: { memory: 65536, dataDisk: 0 },
          bios: 'ovmf',
          startup: { order: 7, upDelay: 30 },
          onBoot: false,
          tags: ['rack-2'],
          trunk: { vlans: [81, 62] },
        });
      });
      const { inputs, opts } = changed.get('k8s-work-1-vm');
      assert.equal(inputs.memory.dedicated, 65536);
      assert.equal(inputs.disks.length, 1);
      assert.equal(inputs.bios, 'ovmf');
      assert.deepEqual(inputs.efiDisk, { datastoreId: 'vms-ceph', type: '4m', preEnrolledKeys: false });
      assert.deepEqual(inputs.startup, { order: 7, upDelay: 30, downDelay: 600 });
      assert.equal(inputs.onBoot, false);
      assert.ok(inputs.tags.includes('rack-2'));
      assert.equal(inputs.networkDevices.at(-1).trunks, '62;81');
      // A data disk has replicas. Only the lifecycle steps of a replacement move them before it is deleted.
      assert.ok(opts.replaceOnChanges?.includes('disks[1]'));
    });

    it('have VMs that can be replaced, and that no update reboots', () => {
      for (const { inputs } of nodeVms(recording)) {
        assert.equal(inputs.protection, false);
        assert.equal(inputs.rebootAfterUpdate, false);
        assert.equal(inputs.stopOnDestroy, true);
        assert.equal(inputs.clone.retries, 1);
        assert.equal(inputs.migrate, true);
      }
    });

    it("delete only a VM's own disks, and keep its id in backup jobs", () => {
      const vms = recording.all.filter(({ type }) => type === VM);
      const deletes = vms.map(({ inputs }) => [inputs.deleteUnreferencedDisksOnDestroy, inputs.purgeOnDestroy]);
      assert.ok(vms.some(({ name }) => name.startsWith('template-')));
      assert.deepEqual(deletes, Array(vms.length).fill([false, false]));
    });

    it('replace VMs for changes that would restart all machines or API servers at once', async () => {
      const description = (of: Recording, name: string) => String(of.get(name).inputs.description);
      const before = description(recording, 'k8s-work-1-vm');
      assert.match(before, /^Talos v1\.11\.3, schematic \S+, Kubernetes v1\.34\.1$/);
      const changed = await recorded((raw) => {
        raw.releases.a.kubernetes = 'v1.34.2';
        raw.talos.patches = { cluster: [{ machine: { sysctls: { 'vm.max_map_count': '262144' } } }] };
        raw.nodes['k8s-work-1'].patches = [{ machine: { env: { A: 'b' } } }];
      });
      assert.match(description(changed, 'k8s-work-1-vm'), /, Kubernetes v1\.34\.2, boot configuration [0-9a-f]{12}$/);
      assert.match(description(changed, 'k8s-work-2-vm'), /, Kubernetes v1\.34\.2$/);
    });

    it('do not let Talos 1.13 or newer reboot a machine for a configuration change', async () => {
      for (const { inputs } of recording.ofType(CONFIG)) assert.equal(inputs.applyMode, 'auto');
      const later = await recorded((raw) => (raw.releases.a.talos = 'v1.13.0'));
      for (const { inputs } of later.ofType(CONFIG)) assert.equal(inputs.applyMode, 'no_reboot');
    });

    it('keep the VM and configuration of a restored node, although the stack file has changed', async () => {
      const config = configuration();
      const running = { ...targetOf(planCluster(config).nodes[3]!), address: '10.20.67.99', host: 'odin' };
      assert.equal(running.name, 'k8s-work-1');
      const run = { nodes: { 'k8s-work-1': { restored: running } } };
      const marked = await Recording.of(config, withRunChoices(planCluster(config), run));
      for (const name of ['k8s-work-1-gate', 'k8s-work-1-turn', 'k8s-work-1-identity'])
        assert.deepEqual(marked.get(name).inputs.node, running);
      // With an ignored address, the engine would not replace the configuration with the node's next VM.
      const { inputs, opts } = marked.get('k8s-work-1-config');
      assert.deepEqual(
        [inputs.node, opts.ignoreChanges?.toSorted()],
        [
          running.address,
          Object.keys(inputs)
            .filter((key) => key !== 'node')
            .toSorted(),
        ],
      );
      const ofTheVm = [
        '*',
        'disks[0].speed',
        'disks[1].speed',
        'disks[1].size',
        'clone.full',
        'clone.datastoreId',
        'cdrom',
        'serialDevices',
        ...[
          'fileFormat',
          'interface',
          'metaDataFileId',
          'networkDataFileId',
          'type',
          'upgrade',
          'userAccount',
          'userDataFileId',
          'vendorDataFileId',
        ].map((key) => `initialization.${key}`),
        'initialization.datastoreId',
      ];
      assert.deepEqual(marked.get('k8s-work-1-vm').opts.ignoreChanges, ofTheVm);
      for (const name of ['k8s-work-2-vm', 'k8s-work-2-config'])
        assert.ok(!marked.get(name).opts.ignoreChanges?.includes('*'));
    });

    it('replace a VM for changes that need it off, but not for tags, NICs, startup or disk sizes', () => {
      const paths = recording.get('k8s-work-1-vm').opts.replaceOnChanges ?? [];
      for (const path of ['description', 'memory', 'cpu', 'hostpcis', 'bios', 'agent', 'initialization', 'smbios'])
        assert.ok(paths.includes(path), path);
      // If the first NIC of a running machine changed, nothing could reach it anymore.
      for (const path of ['networkDevices[0].macAddress', 'networkDevices[0].bridge'])
        assert.ok(paths.includes(path), path);
      for (const path of ['tags', 'networkDevices', 'startup', 'onBoot', 'disks', 'disks[1]', 'nodeName'])
        assert.ok(!paths.includes(path), path);
    });

    it("set the kubelet's image only if the kubelet keeps its version", () => {
      const config = configuration();
      const kept = { nodes: { 'k8s-ctrl-1': { kubelet: 'v1.34.0' } } };
      const images = withRunChoices(planCluster(config), kept).nodes.map((node) =>
        machinePatches(config, node, 'installer').filter((patch) => patch.includes('siderolabs/kubelet')),
      );
      assert.deepEqual(images[0], ['machine:\n  kubelet:\n    image: ghcr.io/siderolabs/kubelet:v1.34.0\n']);
      assert.deepEqual(images.slice(1).flat(), []);
    });

    it('record an upgrade in place in the description, and still replace a VM for changes that need it off', async () => {
      const config = configuration();
      const marked = await Recording.of(
        config,
        withRunChoices(planCluster(config), {
          nodes: { 'k8s-work-1': { change: { action: 'upgrade' } }, 'k8s-work-2': { change: { action: 'upgrade' } } },
        }),
      );
      const pathsOf = (name: string) => marked.get(`${name}-vm`).opts.replaceOnChanges ?? [];
      assert.ok(!pathsOf('k8s-work-1').includes('description'));
      assert.ok(pathsOf('k8s-work-1').includes('memory'));
      assert.ok(pathsOf('k8s-work-3').includes('description'));
    });

    it('enable the guest agent only if the schematic has it, and do not wait for it', async () => {
      const { agent } = recording.get('k8s-ctrl-1-vm').inputs;
      assert.equal(agent.enabled, true);
      assert.deepEqual(agent.waitForIp, { disabled: true });
      const without = await recorded((raw) => (raw.talos.extensions.standard = ['siderolabs/drbd']));
      assert.equal(without.get('k8s-ctrl-1-vm').inputs.agent, undefined);
    });

    it('delete a VM before they replace it, and only with a valid configuration', () => {
      for (const vm of nodeVms(recording)) {
        const node = vm.name.slice(0, -'-vm'.length);
        assert.equal(vm.opts.deleteBeforeReplace, true);
        assert.equal(vm.parent, node);
        // No other VM, which would tie nodes to each other, and no output with a resource, which the SDK would search.
        const others = vm.dependsOn.filter((name) => !name.startsWith('template-a-'));
        assert.deepEqual([others, vm.dependsOn.length], [[`${node}-identity`], 2]);
        assert.ok(vm.opts.ignoreChanges && vm.opts.ignoreChanges.includes('disks[0].speed'));
        guarded(vm, 4);
      }
    });

    it('keep their dependencies in a preview that does not know the schematic yet', async () => {
      const preview = await Recording.of(configuration(), undefined, { unknownSchematic: true });
      for (const vm of nodeVms(preview)) assert.ok(vm.dependsOn.includes(vm.name.replace(/vm$/, 'identity')), vm.name);
    });

    it('get the boot order from the template, so that the CD drive cannot change it', () => {
      for (const vm of nodeVms(recording)) assert.ok(!('bootOrders' in vm.inputs));
    });
  });

  describe('lifecycle', () => {
    it('chains the resources of a control plane from NodeReady to HealthGate', () => {
      const chain = ['gate', 'etcd', 'evacuation', 'drain', 'turn'].map((step) => recording.get(`k8s-ctrl-1-${step}`));
      assert.deepEqual(chain[0]?.dependsOn, ['k8s-ctrl-1-config', 'prox-ops']);
      for (const [index, link] of chain.entries()) {
        assert.equal(link.opts.deleteBeforeReplace, true);
        assert.equal(link.parent, 'k8s-ctrl-1');
        assert.equal(link.inputs.vm, 'k8s-ctrl-1-vm-id');
        assert.ok(link.secrets.includes('access'), `${link.name} access`);
        if (index > 0) assert.deepEqual(link.dependsOn, [chain[index - 1]?.name]);
      }
    });

    it('has no etcd membership for a worker', () => {
      assert.deepEqual(recording.get('k8s-work-1-evacuation').dependsOn, ['k8s-work-1-gate']);
      assert.throws(() => recording.get('k8s-work-1-etcd'));
    });

    it('I8 has only steps at which the kill and outage suites stop', () => {
      for (const node of ['k8s-ctrl-2', 'k8s-work-2']) {
        const phases = PHASES.filter(
          (phase) => node.startsWith('k8s-ctrl') || !['etcd leave', 'etcd join'].includes(phase),
        );
        const own = recording.all.filter(
          ({ parent, name }) => parent === node && !/-(identity|data|data-size|guard)$/.test(name),
        );
        const steps = own.flatMap(({ type, name }) => [
          phaseOf(startOf('delete', type, name)),
          phaseOf(startOf('create', type, name)),
        ]);
        // Deleting a configuration does nothing: it disappears with its VM.
        const found = new Set(steps.flatMap((step) => step?.phase ?? []));
        assert.equal(steps.filter((step) => step === undefined).length, 1);
        assert.deepEqual(
          phases.filter((phase) => !found.has(phase)),
          [],
        );
        assert.equal(found.size, phases.length);
      }
    });

    it("does not replace a node's identity with its VM", () => {
      const { inputs, dependsOn, secrets } = recording.get('k8s-work-1-identity');
      assert.equal(inputs.macs.length, 3);
      assert.deepEqual(Object.keys(inputs.devices as object), ['net0', 'net1', 'net2', 'serial0']);
      assert.deepEqual(dependsOn, []);
      assert.ok(secrets.includes('access'));
    });
  });

  it('mark every secret input as a secret', () => {
    for (const { name, inputs, secrets } of recording.all)
      for (const [key, value] of Object.entries(inputs))
        if (JSON.stringify(value ?? null).includes(TOKEN)) assert.ok(secrets.includes(key), `${name}.${key}`);
  });
});

function nodeVms(recording: Recording): Registration[] {
  return recording.ofType(VM).filter(({ name }) => name.endsWith('-vm'));
}

/** Checked before it is created and before it is changed. */
function guarded({ name, opts }: Registration, beforeUpdate = 3): void {
  // A template also needs its image, and a node's VM its template.
  assert.equal(opts.hooks?.beforeCreate?.length, 2, name);
  assert.equal(opts.hooks?.beforeUpdate?.length, beforeUpdate, name);
  assert.equal(opts.hooks?.beforeDelete, undefined, 'a destroy without the program would be refused');
}
