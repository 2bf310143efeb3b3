import assert from 'node:assert/strict';
import { DEFAULT_SETTINGS } from '@prox-ops/operations/runtime/contract/settings';
import { TalosError } from '@prox-ops/operations/clients/talos';
import { lostSettingFindings } from '@prox-ops/operations/preflight/rules/proxmox/lostSettings';
import { liveOptions } from '@prox-ops/operations/vmOptions/vmOptions';
import { stringify } from 'yaml';
import { planCluster, type NodePlan } from '../../../config/plan';
import { cloudInitOf } from '../../../config/machines/cloudInit';
import { vmHardware } from '../../../config/machines/vmHardware';
import { CONFIGURATION_TYPE, NODE_READY_TYPE, VM_TYPE } from '../../../driver/engine/state/state';
import { compareMachine, type Renewal, type ComparisonSources } from '../../../driver/plan/machines/compare';
import { readingOf } from '../../../driver/plan/machines/report';
import { differenceLines } from '../../../driver/show/differences';
import { production } from '../../support/stack-files';

interface Case {
  /** Options that were set by hand. */
  vm?: Record<string, string>;
  /** `machine` of the configurations. Each defaults to the applied one. */
  live?: object | Error;
  applied?: object;
  next?: object;
  /** The node in the stack file, at the last update and now. */
  was?: Partial<NodePlan>;
  is?: Partial<NodePlan>;
  accept?: string[];
  extension?: string;
  gets?: Renewal;
}

const stack = production();
const NODE = { ...planCluster(stack).first, name: 'c1' };

/** A VM of prox-ops, with all that the real provider sends to Proxmox. */
function builtVm({ hardware, nics: [nic], storage, uuid, tags, vmId }: NodePlan): Record<string, unknown> {
  return {
    ...{ acpi: 1, balloon: 0, bios: 'seabios', keyboard: 'en-us', numa: 0, onboot: 1, protection: 0, tablet: 1 },
    ...{
      cores: hardware.cores,
      sockets: hardware.sockets,
      memory: `${hardware.memory}`,
      cpu: 'cputype=host',
      name: 'c1',
    },
    ...{ machine: 'q35', ostype: 'l26', scsihw: 'virtio-scsi-single', serial0: 'socket', startup: 'order=1,down=600' },
    ...{ boot: 'order=scsi0;ide3', digest: 'f00', meta: 'creation-qemu=10.0.2', vmgenid: uuid, tags: tags.join(';') },
    agent: 'enabled=1,fstrim_cloned_disks=1,type=virtio',
    description: 'Talos v1.12.4, schematic abc, Kubernetes v1.34.1\n',
    ide2: `${storage}:vm-${vmId}-cloudinit,media=cdrom`,
    ide3: 'none,media=cdrom',
    ipconfig0: `gw=${stack.cluster.gateway},ip=${nic?.address}`,
    net0: `virtio=${nic?.mac},bridge=${nic?.bridge},firewall=0`,
    scsi0: `${storage}:vm-${vmId}-disk-0,aio=io_uring,backup=1,cache=none,discard=on,iothread=1,replicate=1,size=${hardware.disk}G,ssd=1`,
    smbios1: `uuid=${uuid},base64=1`,
    vga: 'memory=16,type=serial0',
  };
}

async function plan({
  vm,
  applied = {},
  live = applied,
  next = applied,
  was,
  is,
  accept = [],
  extension,
  gets = 'vm',
}: Case) {
  const config = stack;
  const before = { ...NODE, ...was };
  const inputs = {
    [VM_TYPE]: {
      ...before,
      ...vmHardware(config, before),
      initialization: cloudInitOf(config, before),
    },
    [CONFIGURATION_TYPE]: { machineConfigurationInput: stringify({ machine: applied }) },
    [NODE_READY_TYPE]: { release: { schematic: 'abc' } },
  };
  const layers = extension ? [{ name: extension }] : [{ name: 'schematic', version: 'abc' }];
  const sources: ComparisonSources = {
    config,
    state: { ofNode: () => Object.entries(inputs).map(([type, own]) => ({ urn: '', type, inputs: own })) },
    encrypted: ['hush-encrypted'],
  };
  const talos = { specs: () => Promise.resolve(layers.map((metadata) => ({ metadata }))) };
  const observed = {
    options: liveOptions({ ...builtVm(before), ...vm }, NODE.vmId),
    ...(live instanceof Error ? { image: { trouble: live.message } } : { configuration: stringify({ machine: live }) }),
  };
  const reading = await readingOf(talos, { live: observed, recorded: { node: NODE } as never }, gets, true);
  const compared = compareMachine(sources, { ...NODE, ...is }, { gets, next: stringify({ machine: next }) }, reading);
  const all = [...compared.vm, ...compared.image, ...compared.configuration];
  const findings = lostSettingFindings({ node: 'c1', topic: 'node' }, all, [], {
    ...DEFAULT_SETTINGS,
    acceptMissing: accept,
  });
  const blockers = findings.filter(({ severity }) => severity === 'blocker');
  return {
    changed: all.map(({ setting }) => setting),
    blocked: blockers.map(({ object }) => object),
    remedy: blockers.map(({ next }) => next?.text).join('\n'),
    text: differenceLines(all.map((one) => ({ ...one, node: 'c1', of: 'vm' }))).join('\n'),
    unread: reading.unread,
  };
}

describe('plan: the live machine and the next one', () => {
  const { net0, scsi0 } = builtVm(NODE) as Record<string, string>;

  it('finds no difference on a machine of prox-ops, also with a volume of Proxmox CSI', async () => {
    assert.deepEqual((await plan({ vm: { scsi5: 'fast:vm-9999-pvc-1,size=10G' } })).changed, []);
  });

  it('names a change of the configuration for an upgrade in place', async () => {
    const upgrade: Case = { gets: 'image', next: { sysctls: { 'vm.swappiness': '1' } } };
    assert.deepEqual((await plan(upgrade)).changed, ['machine.sysctls.vm.swappiness']);
  });

  const BY_HAND: [Record<string, string>, string, string][] = [
    [{ usb0: 'host=10c4:ea60' }, 'usb0', 'create a mapping'],
    [{ usb3: 'mapping=zigbee' }, 'usb3', 'add zigbee to nodes.c1.usb'],
    [{ net0: `${net0},tag=20` }, 'net0.tag', 'set cluster.vlan: 20'],
    [{ memory: '65536' }, 'memory', 'set nodes.c1.hardware.memory: 65536'],
    [{ scsi0: `${scsi0},cache=writeback` }, 'system.cache', 'vm: { disks: { system: { cache: writeback } } }'],
    [{ scsi0: `${scsi0},mbps_wr=50` }, 'system.mbps_wr', 'vm: { disks: { system: { mbps_wr: 50 } } }'],
    [{ scsi0: `${scsi0},serial=boot` }, 'system.serial', 'vm: { disks: { system: { serial: boot } } }'],
    [{ scsi0: `${scsi0},serial=data` }, 'system.serial', 'has no key'],
    [
      { virtio1: 'tank:vm-8001-disk-1,size=1T' },
      'virtio1',
      'interface: virtio1 } to the list nodes.c1.hardware.dataDisk',
    ],
    [{ scsi1: '/dev/disk/by-id/ata-1,size=4T' }, 'scsi1', 'has no key'],
    [{ tpmstate0: 'tank:vm-8001-disk-2,size=4M,version=v2.0' }, 'tpmstate0', '{ tpmState: { version: v2.0 } }'],
    [{ virtiofs0: 'media,direct-io=1' }, 'virtiofs0', '{ virtiofs: [ { mapping: media, directIo: true } ] }'],
    [{ 'of-proxmox-12': 'on' }, 'of-proxmox-12', 'has no key'],
  ];
  for (const [vm, setting, advice] of BY_HAND)
    it(`blocks for ${setting} that was set by hand, until it is accepted`, async () => {
      const { blocked, remedy } = await plan({ vm });
      assert.deepEqual(blocked, [setting]);
      assert.ok(remedy.includes(advice) && remedy.endsWith(`acceptMissing=c1:${setting}`), remedy);
      assert.deepEqual((await plan({ vm, accept: [`c1:${setting}`] })).blocked, []);
    });

  it('blocks for the firewall of a NIC and for an extension that the stack file lacks', async () => {
    const { blocked } = await plan({ vm: { net0: `${net0},firewall=1` }, extension: 'zfs' });
    assert.deepEqual(blocked, ['net0.firewall', 'extensions']);
  });

  it('shows what was removed from the stack file, and does not block', async () => {
    const was = { usb: ['zigbee'], hardware: { ...NODE.hardware, memory: 65_536 } };
    const { changed, blocked } = await plan({
      was,
      vm: { usb0: 'mapping=zigbee' },
      applied: { certSANs: ['a'] },
      next: {},
    });
    assert.deepEqual([changed, blocked], [['memory', 'usb0', 'machine.certSANs'], []]);
  });

  it('knows a device by its mapping, not by its slot', async () => {
    const is = { usb: ['zigbee'] };
    assert.deepEqual((await plan({ is, vm: { usb2: 'mapping=zigbee' } })).blocked, []);
    assert.deepEqual((await plan({ is, vm: { usb2: 'host=10c4:ea60' } })).blocked, []);
    assert.deepEqual((await plan({ is, vm: { usb0: 'mapping=ups' } })).blocked, ['usb0']);
  });

  it('blocks for an entry that was added by hand to a list that the stack file changes, too', async () => {
    const { remedy } = await plan({
      applied: { certSANs: ['a'] },
      live: { certSANs: ['a', 'b'] },
      next: { certSANs: ['a', 'c'] },
    });
    assert.match(remedy, /nodes.c1.patches: \{ machine: \{ certSANs: \[ b \] \} \}/);
  });

  it('does not block for the images of another release', async () => {
    const images = (tag: string) => ({
      install: { image: `a:${tag}` },
      kubelet: { image: `ghcr.io/siderolabs/kubelet:${tag}` },
    });
    const { changed, blocked } = await plan({ applied: images('v1.34.1'), live: images('v1.34.2') });
    assert.deepEqual([changed.length, blocked], [2, []]);
  });

  it('compares the configuration of the last update if the machine does not answer', async () => {
    const { changed, blocked, unread } = await plan({
      live: new TalosError('unreachable', 'down'),
      next: { sysfs: { a: '1' } },
    });
    assert.deepEqual([changed, blocked, unread], [['machine.sysfs.a'], [], 'down']);
  });

  it('shows no secret', async () => {
    const applied = { sysfs: { removed: 'hush-removed', changed: 'hush-old' } };
    const live = {
      ...applied,
      token: 'hush',
      ca: { key: 'hush' },
      env: { PROXY: 'hush' },
      files: [{ path: '/var/a', content: 'hush' }],
      registries: { config: { 'ghcr.io': { auth: { password: 'hush', auth: 'hush' } } } },
      logging: { destinations: [{ endpoint: 'tcp://me:hush@logs' }] },
      network: { interfaces: [{ interface: 'wg0', wireguard: { privateKey: 'hush' } }] },
    };
    const { text, remedy } = await plan({
      applied,
      live,
      next: { sysfs: { changed: 'hush-encrypted' } },
      vm: { description: 'hush' },
    });
    assert.match(text, /path: \/var\/a, content: \(hidden\)/);
    assert.doesNotMatch(text + remedy, /hush/);
  });

  it("does not name the owner's notes, which the next VM gets", async () => {
    assert.deepEqual(await plan({ vm: { description: 'the NAS is on port 3' } }), await plan({}));
  });
});
