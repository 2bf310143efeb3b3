import assert from 'node:assert/strict';
import { ProxmoxClient, ProxmoxError } from '@prox-ops/operations/clients/proxmox/client';
import { TalosError } from '@prox-ops/operations/clients/talos';
import { handOver, protectDisk, refuseDetachedDisks } from '@prox-ops/operations/dataDisk/handOver';
import { provideDataDisk } from '@prox-ops/operations/dataDisk/provide';
import { causesOf } from '@prox-ops/operations/diagnosis/causes';
import type { Api } from '@prox-ops/operations/dataDisk/holder';
import { refuseImpossibleVm } from '@prox-ops/operations/guards/possibleVm';
import type { WayOut } from '@prox-ops/operations/runtime/findings/finding';
import type { Step } from '@prox-ops/operations/step/step';
import { saveDataDisk } from '@prox-ops/operations/storageSteps/dataDisks';
import { OPTION_KINDS } from '@prox-ops/operations/vmOptions/optionTable';
import { VM_TYPE } from '../../../../driver/engine/state/state';
import { actionFor } from '../../../../driver/plan/drift/actions';
import { findManualChanges } from '../../../../driver/plan/drift/manualChanges';
import type { ManualChange } from '../../../../driver/plan/drift/manualChange';
import { manualHostPartChanges } from '../../../../driver/plan/drift/hostParts';
import { findingsOfPlan } from '../../../../driver/plan/drift/inTheWay';
import { readVm } from '../../../../driver/plan/drift/readVm';
import type { Readers, Sides } from '../../../../driver/plan/drift/sides';
import { inRepairOrder, nodesThatAreOff, withObstacles } from '../../../../driver/plan/drift/repairOrder';
import { compareVm } from '../../../../driver/plan/machines/vm';
import type { PlannedNode } from '../../../../driver/plan/rollPlan';
import { differenceLines } from '../../../../driver/show/differences';
import { Lab } from '../../../lab/proxmox/harness';
import {
  config,
  wanted,
  node,
  vmId,
  host,
  templateVmId,
  uuid,
  cluster,
  HOLDER,
  VOLUME,
  SIZE,
  user,
  target,
  TEMPLATE,
  APPLIED,
} from '../../../support/drifted-worker';
import { ClusterView } from '@prox-ops/operations/cluster/view';
import { readFacts } from '@prox-ops/operations/diagnosis/readFacts';
import { PLAIN } from '../../../support/planner';

describe('what an owner does in Proxmox', () => {
  let lab: Lab;
  const call = async <T>(method: string, path: string): Promise<T> => {
    const [name = '', query] = path.split('?');
    const answer = lab.cluster.console.request(method, name, Object.fromEntries(new URLSearchParams(query)));
    return (await answer.catch(({ message }: Error) =>
      Promise.reject(new ProxmoxError(message, path.includes('nextid') ? 400 : 500)),
    )) as T;
  };
  const writer: Api = {
    call,
    task: (_host, method, path) => call(method, path),
    untilUnlocked: () => Promise.resolve(),
  };
  const proxmox = Object.assign(new ProxmoxClient('lab', ''), {
    writer,
    get: (path: string) => writer.call('GET', path),
  });
  const run = async (...lines: string[]): Promise<void> => {
    for (const line of lines) await lab.cluster.console.run(line.split(' '));
  };
  const photos = (): unknown =>
    lab.cluster.hardware(vmId)?.disks.find(({ slot }) => slot === 'scsi1')?.content.state['photos'];

  beforeEach(async () => {
    lab = await Lab.start();
    await provideDataDisk(writer, { ...user, storage: 'local-lvm', size: SIZE }, { is: 'kept' }, { is: 'unrecorded' });
    const options = {
      ...{ onboot: '1', scsihw: 'virtio-scsi-pci', smbios1: `uuid=${uuid}`, tags: `${cluster};prox-ops;worker` },
      ...{ scsi0: 'vms-ceph:8', scsi1: `${VOLUME},serial=data,cache=writeback` },
      ipconfig0: `ip=${wanted.address}/24`,
      net0: `virtio=${wanted.nics[0]!.mac},bridge=vmbr0`,
    };
    const { byHand } = lab.cluster;
    byHand.create({ name: node, vmid: vmId, host, options, running: true });
    const ofTemplate = { scsi0: 'vms-ceph:1', template: '1', tags: 'prox-ops;template' };
    byHand.create({ name: TEMPLATE.name, vmid: templateVmId, host, options: ofTemplate });
    lab.cluster.site.volumes.get(VOLUME, host).content.state['photos'] = 'all';
  });
  afterEach(() => lab.close());

  /** Kubernetes has the node as Ready, and there is another control plane. */
  function factsOf(role: 'worker' | 'controlplane', etcdStatus?: () => Promise<object>) {
    const members = [
      { name: node, role, address: wanted.address, vm: { vmId, host } },
      { name: 'other', role: 'controlplane', address: '', isOut: true } as const,
    ];
    const talos = { etcdStatus, machineConfiguration: () => Promise.reject(new TalosError('unreachable', 'off')) };
    const clients = { proxmox, talos, apiServers: { notReady: () => Promise.resolve(undefined) } };
    const ready = { metadata: { name: node }, status: { conditions: [{ type: 'Ready', status: 'True' }] } };
    return readFacts(
      new ClusterView(clients as never, []),
      { members, leaseNamespace: '' },
      { kubernetes: { value: [ready] } },
    );
  }

  async function compare(): Promise<{ manualChanges: ManualChange[]; sides: Map<string, Sides>; unread: [] }> {
    const release = { ...wanted.release, schematic: 'abc' };
    const recorded = {
      node: target,
      release,
      taints: [],
      vm: APPLIED,
      configuration: undefined,
      volumes: { 1: VOLUME },
    };
    const site = await proxmox.site();
    const readers = { proxmox, site, rows: await proxmox.list(), ownIds: [vmId], cluster } as unknown as Readers;
    const sides = { wanted, recorded, live: await readVm(readers, recorded), isOut: false };
    const state = { resources: () => [{ urn: 'template', type: VM_TYPE, inputs: TEMPLATE }] };
    const sources = { config, encrypted: [], others: [], ofImage: undefined, next: undefined };
    const changes = findManualChanges(sources, sides);
    const ofHosts = await manualHostPartChanges(proxmox, state, site, [sides]);
    const off = nodesThatAreOff(causesOf(withObstacles(await factsOf('worker'), [...changes, ...ofHosts])));
    const manualChanges = inRepairOrder([...changes, ...ofHosts, ...off]);
    return { manualChanges, sides: new Map([[node, sides]]), unread: [] };
  }

  const adviceOf = ({ ways }: ManualChange): WayOut => (ways?.keep?.command ? ways.keep : ways.undo);

  /** The commands of prox-ops need a cluster, so this does only their part in Proxmox. */
  async function follow(way: WayOut): Promise<void> {
    assert.ok(way.command, `a person is needed: ${way.text}`);
    for (const words of [...(way.first ?? []), way.command]) {
      if (words[0] !== 'prox-ops') await lab.cluster.console.run(words, way.host);
      else if (words[1] === 'start') await run(`qm start ${vmId}`);
      else if (words.join(' ') === 'prox-ops roll') {
        await run(`qm stop ${vmId}`);
        await protectDisk(writer, user, () => undefined);
        await run(`qm start ${vmId}`);
      } else assert.equal(words[1], 'reboot');
    }
  }

  const unprotect = `qm set ${HOLDER} --protection 0`;
  const WITH_COMMANDS: [actionOrCause: string, code: string, ...done: string[]][] = [
    ['vm stopped', 'vm-down', `qm stop ${vmId}`],
    ['vm paused', 'vm-down', `qm suspend ${vmId}`],
    ['vm hibernates', 'vm-down', `qm suspend ${vmId} --todisk`],
    ['rename', 'vm-renamed', `qm set ${vmId} --name photos`],
    ['uuid', 'vm-uuid-changed', `qm set ${vmId} --smbios1 uuid=11111111-2222-3333-4444-555555555555`],
    ['uuid', 'vm-uuid-changed', `qm set ${vmId} --name photos --smbios1 uuid=11111111-2222-3333-4444-555555555555`],
    ['clone', 'vm-cloned', `qm clone ${vmId} 301 --full`],
    ['clone-start', 'vm-cloned', `qm clone ${vmId} 301 --full`, 'qm set 301 --onboot 0', 'qm start 301'],
    ['protect', 'vm-protected', `qm set ${vmId} --protection 1`],
    ['lock', 'vm-locked', `qm set ${vmId} --lock snapshot`],
    ['snapshot', 'vm-has-snapshots', `qm snapshot ${vmId} monday`],
    ['vm stopped', 'vm-down', `qm snapshot ${vmId} monday`, `qm rollback ${vmId} monday`],
    ['move-data-disk', 'data-disk-unprotected', `qm disk move ${vmId} scsi1 vms-ceph`],
    ['move-data-disk', 'data-disk-unprotected', `qm disk move ${vmId} scsi1 vms-ceph --delete`],
    [
      'move-data-disk',
      'data-disk-unprotected',
      `qm disk move ${vmId} scsi1 vms-ceph`,
      `qm disk move ${vmId} scsi1 local-lvm --delete`,
    ],
    [
      'move-data-disk',
      'data-disk-unprotected',
      `qm disk move ${vmId} scsi1 vms-ceph`,
      unprotect,
      `qm destroy ${HOLDER}`,
    ],
    ['move-data-disk', 'data-disk-unprotected', `qm start ${HOLDER}`, `qm disk move ${vmId} scsi1 vms-ceph --delete`],
    ['detach-data-disk', 'data-disk-detached', `qm set ${vmId} --delete scsi1`],
    ['detach-data-disk', 'data-disk-detached', `qm stop ${vmId}`, `qm set ${vmId} --delete scsi1`],
    ['detach-system-disk', 'system-disk-detached', `qm stop ${vmId}`, `qm set ${vmId} --delete scsi0`],
    [
      'unused-disk',
      'unused-disk',
      `qm set ${vmId} --scsi2 vms-ceph:1 --scsi3 vms-ceph:1`,
      `qm set ${vmId} --delete scsi2,scsi3`,
    ],
    ['hardware', 'changed-by-hand', `qm set ${vmId} --scsi5 vms-ceph:1 --virtio1 vms-ceph:1`],
    ['holder-unprotect', 'data-disk-holder-changed', unprotect],
    ['holder-attach', 'data-disk-holder-changed', `qm set ${HOLDER} --virtio0 ${VOLUME}`],
    [
      'holder-attach',
      'data-disk-holder-changed',
      `qm set ${HOLDER} --scsi0 ${VOLUME}`,
      `qm disk move ${vmId} scsi1 vms-ceph`,
    ],
    ['holder-retag', 'data-disk-holder-changed', `qm set ${HOLDER} --delete tags`],
    ['template-rename', 'template-changed', `qm set ${templateVmId} --name mine`],
    ['template-migrate', 'template-changed', `qm migrate ${templateVmId} odin`],
    ['storage-disable', 'storage-unusable', 'pvesm set vms-ceph --disable 1'],
    ['storage-disable', 'storage-unusable', 'pvesm set vms-ceph --content rootdir'],
    ['storage-disable', 'storage-unusable', 'pvesm set vms-ceph --nodes odin'],
  ];

  for (const [action, code, ...done] of WITH_COMMANDS)
    it(`is named, and its advice leads back to a whole node with its data: ${done.join('; ')}`, async () => {
      await run(...done);
      let { manualChanges } = await compare();
      assert.deepEqual(
        [manualChanges[0]?.action ?? manualChanges[0]?.cause?.kind, manualChanges[0]?.code],
        [action, code],
      );
      for (let round = 1; manualChanges[0]; round++) {
        assert.ok(round <= 3, `the advice goes in circles: ${JSON.stringify(manualChanges)}`);
        await follow(adviceOf(manualChanges[0]));
        ({ manualChanges } = await compare());
      }
      assert.deepEqual([photos(), lab.cluster.running(vmId)], ['all', true]);
    });

  it('is no difference if it does not matter, or if Proxmox has written it', async () => {
    await run(`qm start ${HOLDER}`, `qm set ${HOLDER} --name disk`, `qm clone ${HOLDER} 300 --full`);
    await run(`qm set ${vmId} --description mine`, `qm reset ${vmId}`);
    await run(`qm clone ${vmId} 301 --full`, 'qm set 301 --net0 virtio,bridge=vmbr0,link_down=1', 'qm start 301');
    const written = {
      meta: 'creation-qemu=9.2.0',
      vmgenid: uuid,
      parent: 'gone',
      runningcpu: 'kvm64',
      vmstatestorage: 'a',
    };
    Object.assign(lab.cluster.site.vms.find(vmId)!.config, written);
    assert.deepEqual((await compare()).manualChanges, []);
  });

  it('advises to stop a restored copy, unless it may be the VM that a newer state has', async () => {
    const { byHand } = lab.cluster;
    byHand.restore(byHand.backup(vmId), { vmid: 301, host });
    await run('qm start 301');
    assert.deepEqual(adviceOf((await compare()).manualChanges[0]!).command, ['qm', 'stop', '301']);
    await run(`qm stop ${vmId}`, `qm destroy ${vmId}`);
    const { command, text } = adviceOf((await compare()).manualChanges[0]!);
    assert.deepEqual([command, /state is too old/.test(text)], [undefined, true]);
  });

  it('shows a snapshot as one, and keeps its released name in JSON', async () => {
    await run(`qm snapshot ${vmId} monday`);
    const { options = {} } = (await compare()).sides.get(node)!.live;
    const difference = compareVm(config, wanted, options).find(({ live }) => live === 'monday')!;
    assert.equal(difference.setting, 'parent');
    assert.equal(differenceLines([{ ...difference, node, of: 'vm' }]).at(-1), '  snapshot: monday -> (none)');
  });

  it('deletes no VM with a disk whose detach is pending, and names that disk after the advised restart', async () => {
    await run(
      `qm set ${vmId} --hotplug 0 --virtio1 vms-ceph:1`,
      `qm stop ${vmId}`,
      `qm start ${vmId}`,
      `qm set ${vmId} --delete virtio1`,
    );
    for (const guard of [handOver, refuseDetachedDisks])
      await assert.rejects(guard(writer, user), { message: /virtio1/, advice: /qm reboot/ });
    await run(`qm reboot ${vmId}`);
    assert.ok((await compare()).manualChanges.some(({ action }) => action === 'unused-disk'));
  });

  it('keeps a moved data disk when its node is removed or the cluster is destroyed', async () => {
    await run(`qm disk move ${vmId} scsi1 vms-ceph --delete`);
    const step = {
      node: target,
      inputs: { access: { clusterName: cluster } },
      session: { proxmox },
      report: () => undefined,
    };
    await saveDataDisk({ ...step, ctx: { change: { action: 'remove' } } } as unknown as Step);
    await run(`qm destroy ${vmId} --destroy-unreferenced-disks 1`);
    assert.equal(lab.cluster.site.volumes.get(`vms-ceph:vm-${HOLDER}-disk-0`, host).content.state['photos'], 'all');
  });

  it('finds the disk of a deleted holder again', async () => {
    lab.cluster.byHand.remove(HOLDER, { keepDisks: true });
    await follow(adviceOf((await compare()).manualChanges[0]!));
    assert.deepEqual([(await compare()).manualChanges, photos()], [[], 'all']);
  });

  it('advises restore-disk instead of a start for a VM that was restored with its data disk', async () => {
    const { byHand } = lab.cluster;
    const backup = byHand.backup(vmId);
    byHand.stop(vmId);
    byHand.restore(backup, { vmid: vmId, host, force: true });
    const { manualChanges } = await compare();
    const command = ['prox-ops', 'restore-disk', node, '--from', String(vmId)];
    assert.deepEqual(
      manualChanges.map(adviceOf).map((way) => way.command),
      [command, command],
    );
  });

  it('replaces one of several control planes that was rolled back, unless its etcd runs', async () => {
    const advised = async (etcdStatus: () => Promise<object>): Promise<unknown[]> => {
      const manualChanges = nodesThatAreOff(causesOf(await factsOf('controlplane', etcdStatus)));
      return manualChanges.map((drift) => adviceOf(drift).command?.join(' '));
    };
    const fails = (): Promise<never> => Promise.reject(new TalosError('unreachable', 'no etcd'));
    await run(`qm snapshot ${vmId} monday`);
    assert.deepEqual(await advised(fails), []);
    await run(`qm rollback ${vmId} monday`);
    assert.deepEqual(await advised(fails), [`prox-ops roll --replace ${node}`]);
    await run(`qm start ${vmId}`);
    assert.deepEqual(await advised(fails), [`prox-ops roll --replace ${node}`]);
    assert.deepEqual(await advised(() => Promise.resolve({ leader: 'a1', errors: '' })), []);
  });

  it('names restore-disk for a data disk that is gone, and advises no start', async () => {
    await run(
      `qm stop ${vmId}`,
      `qm disk move ${vmId} scsi1 --target-vmid ${lab.cluster.byHand.create({ name: 'nas', host })}`,
    );
    const findings = (await compare()).manualChanges;
    assert.deepEqual(
      findings.map(({ code }) => code),
      ['data-disk-missing', 'vm-down'],
    );
    for (const { next } of findings) assert.match(next?.text ?? '', /Reassign Owner.*restore-disk k8s-work-1/s);
  });

  for (const lost of [[], [vmId], [HOLDER], [vmId, HOLDER]])
    it(`says how to continue with an empty disk if the data disk is gone, with the VMs [${lost.join(', ')}]`, async () => {
      const { byHand, site } = lab.cluster;
      site.volumes.free(site.volumes.get(VOLUME, host));
      for (const id of lost) byHand.remove(id);
      const { text, command } = adviceOf((await compare()).manualChanges[0]!);
      assert.equal(command, undefined);
      for (const line of /empty disk, run on \w+: (.*)/.exec(text)?.[1]?.split(' && ') ?? [])
        await lab.cluster.console.run(line.replaceAll("'", '').split(' '), host);
      assert.deepEqual(
        (await compare()).manualChanges.map(({ difference }) => difference.of),
        ['power'],
      );
      if (!lost.includes(vmId)) assert.equal(await handOver(writer, user), VOLUME);
    });

  it('copies a VM that was converted to a template before it frees its id', async () => {
    await run(`qm stop ${vmId}`, `qm template ${vmId}`);
    const { manualChanges } = await compare();
    assert.equal(manualChanges[0]?.code, 'vm-converted');
    const { first = [], command = [] } = adviceOf(manualChanges[0]);
    assert.deepEqual(
      [...first, command].map(([, verb]) => verb),
      ['clone', 'set', 'destroy', 'restore-disk', 'roll'],
    );
  });

  it('gives no command for another VM that has got its id', async () => {
    lab.cluster.byHand.remove(vmId);
    lab.cluster.byHand.create({ name: 'nas', vmid: vmId, host });
    const findings = (await compare()).manualChanges;
    assert.deepEqual(
      findings.map(({ code, ways }) => [code, ways?.undo.command]),
      [['vm-uuid-changed', undefined]],
    );
  });

  it('keeps a larger data disk with its size', async () => {
    await run(`qm disk resize ${vmId} scsi1 +5G`);
    const [finding] = (await compare()).manualChanges;
    const edits = [{ key: `nodes.${node}.hardware.dataDisk`, value: SIZE + 5 }];
    assert.deepEqual([finding?.code, finding?.ways?.keep?.edits], ['data-disk-grown', edits]);
  });

  it('blocks a replacement if it has no row, but no reboot', async () => {
    lab.cluster.site.vms.find(vmId)!.config['option-of-next-year'] = '1';
    const compared = await compare();
    const severities = (action: string): string[] =>
      findingsOfPlan(
        config,
        compared,
        [{ name: node, action, differences: [], ...PLAIN } as unknown as PlannedNode],
        [],
      ).map(({ severity }) => severity);
    assert.deepEqual([severities('replace'), severities('reboot')], [['blocker'], ['warning']]);
    assert.deepEqual(
      [compared.manualChanges[0]?.action, adviceOf(compared.manualChanges[0]!).command?.[2]],
      ['unknown', '--replace'],
    );
  });

  describe('between the plan and the deletion of a VM (I16)', () => {
    const check = (volume = VOLUME, bridge = 'vmbr0'): Promise<unknown> => {
      const needs = { templateVmId, storages: ['vms-ceph'], bridges: [bridge], volumes: { scsi1: volume } };
      const step = { node: target, inputs: { access: { clusterName: cluster } }, session: { proxmox } };
      return refuseImpossibleVm({
        ...step,
        ctx: { change: { action: 'replace', next: { node: target, needs } } },
      } as unknown as Step);
    };

    it('stops nothing if Proxmox has all that the next VM names', () => check());

    it('stops it without a bridge', () => assert.rejects(check(VOLUME, 'vmbr77'), /has no bridge vmbr77/));

    for (const [done, refusal] of [
      [`qm destroy ${templateVmId}`, /its template \d+ is not on/],
      [`qm migrate ${templateVmId} odin`, /its template \d+ is not on/],
      [`qm set ${templateVmId} --delete scsi0`, /has lost its disk/],
      ['pvesm set vms-ceph --disable 1', /the storage vms-ceph/],
      [`qm disk move ${vmId} scsi1 vms-ceph`, /would get local-lvm:.* but Proxmox has its data disk as vms-ceph:/],
    ] as const)
      it(`stops it after ${done}`, async () => {
        await run(done);
        await assert.rejects(check(), refusal);
      });

    it('stops it if the data disk is gone, although its holder and the VM still name it', async () => {
      const { volumes } = lab.cluster.site;
      volumes.free(volumes.get(VOLUME, host));
      await assert.rejects(check(), /its data disk local-lvm:\S+ does not exist/);
    });
  });
});

describe('the list of actions in Proxmox', () => {
  it('has a row for each option that the stack file can describe', () => {
    const options = Object.keys(OPTION_KINDS).map((kind) => kind.replace('diskN', 'scsi1').replace(/N$/, '0'));
    assert.deepEqual(
      options.filter((option) => actionFor(option) === 'unknown'),
      ['name', 'protection'],
    );
  });
});
