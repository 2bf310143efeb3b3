import assert from 'node:assert/strict';
import { omit, pick } from 'es-toolkit';
import { findProblems } from '../../../operations/src/guards/findProblems';
import type { NodeChange, PreflightRequest, WantedVm } from '../../../operations/src/preflight/request';
import { DEFAULT_SETTINGS } from '../../../operations/src/runtime/contract/settings';
import { nodesOfHost } from '../../../operations/src/preflight/rules/cluster/host';
import type { NodeTarget } from '../../../operations/src/runtime/contract/contract';
import { takeClusterSnapshot, type ClusterSnapshot } from '../../../operations/src/preflight/snapshot';
import type { Finding } from '../../../operations/src/runtime/findings/finding';
import { published, type PublishedFinding } from '../../../operations/src/runtime/findings/published';
import type { BlockerCode } from '../../../operations/src/runtime/findings/findingCodes';
import { addressOf, World } from './world';
import { ClusterView } from '../../../operations/src/cluster/view';
import type { MethodFields } from '../../support/methods';

export const CONTROL_PLANES = ['c1', 'c2', 'c3'].map(addressOf);
export const NODES = ['c1', 'c2', 'c3', 'w1', 'w2', 'w3'];
export const RELEASE = { talos: 'v1.13.0', kubernetes: 'v1.36.3' };
/** The part of a change by which the next VM gets the node's data disk. */
export const KEEPS_DISK = { dataDisk: { custody: 'held', change: 'replace' } } as const;

export const HARDWARE = { cores: 4, memory: 16384, disks: [{ storage: 'ceph', size: 100 }], bridges: ['vmbr0'] };
const OF_WANTED_VM = [
  'hardware',
  'pci',
  'usb',
  'directories',
  'mtus',
  'template',
  'cpuType',
  'pool',
  'dataSlots',
] as const;

/** The user would paste it. */
const FULL_STOP_IN_COMMAND = /: (npx prox-ops|kubectl|qm|pve\w+) ((?!\. ).)*\.$/m;

/** A healthy cluster with free resources, whose nodes report their versions. */
export function cluster(): World {
  const world = new World();
  for (const name of NODES) {
    const path = `/api/v1/nodes/${name}`;
    const { status } = world.kubernetes.at(path);
    world.kubernetes.put(path, {
      metadata: { labels: { 'kubernetes.io/hostname': name } },
      spec: name.startsWith('c')
        ? { taints: [{ key: 'node-role.kubernetes.io/control-plane', effect: 'NoSchedule' }] }
        : {},
      status: {
        ...status,
        allocatable: { cpu: '4', memory: '8Gi', pods: '10' },
        nodeInfo: { ...status.nodeInfo, osImage: 'Talos (v1.13.0)' },
      },
    });
  }
  world.proxmox.add(9000, 'talos-1-13-0-standard-pve1');
  const storage = { host: 'pve1', kind: 'rbd', shared: true, available: true, content: ['images'], free: 2 ** 40 };
  world.proxmox.datacenter = { ...world.proxmox.datacenter, storages: [{ name: 'ceph', ...storage }] };
  return world;
}

/** The fields of any change, with those of its wanted VM. */
export type ChangeFields = Partial<Omit<NodeChange, 'action'> & WantedVm & MethodFields>;

export function change(world: World, name: string, more: ChangeFields = {}): NodeChange {
  const { role, vmId, host, address } = world.inputs(name).node;
  const wanted: WantedVm = {
    ...{ hardware: HARDWARE, pci: [], usb: [], directories: [], mtus: [] },
    template: { vmId: 9000, name: 'talos-1-13-0-standard-pve1', host: 'pve1' },
    ...pick(more, OF_WANTED_VM),
  };
  return {
    ...{ name, role, vmId, host, address, vm: {}, from: undefined },
    ...{ action: 'replace', release: RELEASE, edits: ['configuration'], alwaysEvacuates: false, wanted },
    ...omit(more, OF_WANTED_VM),
  };
}

export async function snapshotOf(world: World): Promise<ClusterSnapshot> {
  const session = await world.run('plan').deps.connect!({} as never, world.clock);
  return takeClusterSnapshot(new ClusterView(session, CONTROL_PLANES), DEFAULT_SETTINGS, world.clock.now());
}

export async function preflight(
  world: World,
  changes: NodeChange[],
  more: Partial<PreflightRequest> = {},
): Promise<PublishedFinding[]> {
  const snapshot = await snapshotOf(world);
  const request = { changes, prepare: [], settings: DEFAULT_SETTINGS, ...more };
  const found = findProblems(snapshot, request, CONTROL_PLANES, ({ start }) => world.proofs.get(start));
  const findings = found.findings.map(published);
  assert.deepEqual([...world.kubernetes.writes, ...world.linstor.writes, ...world.talos.writes], []);
  for (const { advice = '' } of findings) assert.doesNotMatch(advice, FULL_STOP_IN_COMMAND);
  return findings;
}

/** Gives the Proxmox cluster the host pve2, with the VMs of these nodes. */
export function moveToSecondHost({ proxmox }: World, names: string[]): void {
  const hosts = [...proxmox.datacenter.hosts.filter(({ name }) => name !== 'pve2'), { name: 'pve2', online: true }];
  proxmox.datacenter = { ...proxmox.datacenter, hosts };
  for (const vm of proxmox.vms.values()) if (names.includes(vm.name)) vm.host = 'pve2';
}

/** The preflight of `host drain pve2`. */
export function hostPreflight(snapshot: ClusterSnapshot, all: NodeTarget[], settings = DEFAULT_SETTINGS) {
  const host = 'pve2';
  const nodes = nodesOfHost(snapshot, host, all);
  const changes = nodes.map((node): NodeChange => ({
    ...{ ...node, host, vm: {}, from: undefined },
    ...{ action: 'restart', wanted: 'unchanged', edits: [], alwaysEvacuates: false },
  }));
  const request = { command: 'host drain' as const, host, changes, prepare: [], settings };
  return { nodes, ...findProblems(snapshot, request, CONTROL_PLANES, () => true) };
}

/** A finding of a rule, or one as JSON has it. */
type AnyFinding = Finding | PublishedFinding;

export function blockers(findings: AnyFinding[]): string[] {
  return findings
    .filter(({ severity }) => severity === 'blocker')
    .map(({ topic, code, object, message, found = message }) => `${topic} ${object}: ${code}: ${found}`);
}

/** Asserts a blocker with this code. Each fact must be in its object, in what it has found, or in its remedy. */
export function assertBlocks(findings: AnyFinding[], code: BlockerCode, ...facts: string[]): void {
  const texts = findings
    .filter((one) => one.severity === 'blocker' && one.code === code)
    .map(({ object, message, found = message, next }) => `${object}: ${found} -> ${next?.text ?? 'nothing to do'}`);
  const hasFacts = (text: string): boolean => facts.every((fact) => text.includes(fact));
  assert.ok(texts.some(hasFacts), `no ${code} with ${facts.join(', ')} in ${JSON.stringify(findings, null, 1)}`);
}

export function codes(findings: AnyFinding[], severity?: Finding['severity']): unknown[] {
  return findings.filter((one) => one.severity === (severity ?? one.severity)).map(({ code }) => code);
}

export function budget(world: World, name: string, status: object, spec: object = { minAvailable: 1 }): void {
  world.kubernetes.put(`/apis/policy/v1/namespaces/default/poddisruptionbudgets/${name}`, {
    metadata: { namespace: 'default' },
    spec: { selector: { matchLabels: { app: 'web' } }, ...spec },
    status,
  });
}

/** The rest of a change of which a test needs only the node and its method. */
export const NO_DETAILS = {
  vm: {},
  from: undefined,
  edits: [],
  alwaysEvacuates: false,
  wanted: 'unknown',
} satisfies Partial<NodeChange>;
