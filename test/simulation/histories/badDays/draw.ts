import { Random } from '../../random';
import type { RollRequest } from '../../request';
import type { Step } from '../draw';
import type { EditName } from '../edits';
import { CUTS } from './cuts';
import { type EventName, EVENTS, OF_ADDRESSES } from './events';

type Cluster = NonNullable<RollRequest['storages']>;

/** Edits that wait for a run when an outage begins. */
const WAITING: EditName[] = [
  'Talos patch',
  'Kubernetes patch',
  'sysctl',
  'label',
  'boot patch',
  'memory',
  'cache mode',
];

/** These events need a run that reboots a node. */
const IN_REBOOT: EventName[] = ['new address after a reboot', 'stopped in a change'];
const REBOOTING: EditName[] = ['Talos patch', 'boot patch'];

/** Edits whose run writes to nodes, templates or holders, with about the number of its writes until its first node is done. */
const WRITING: [EditName, number][] = [
  ['worker added', 12],
  ['worker removed', 3],
  ['control plane exchanged', 9],
  ['Talos minor', 14],
  ['extension', 10],
  ['host', 9],
  ['memory', 2],
  ['system disk', 3],
  ['data disk', 1],
];

/** The remainders of the seeds, divided by 30, whose fault has no cause in the diagnosis. */
const WITH_UNKNOWN_FAULT = [21, 24];

const STORAGES = [
  { system: 'local-lvm', data: 'local-lvm' },
  { system: 'local-lvm', data: 'nvme' },
  { system: 'ceph', data: 'local-lvm' },
  { system: 'ceph', data: 'ceph' },
];

/** An outage, or a run that is cut after one of its writes, and then what prox-ops advises. */
export function badDayOf(seed: number, origin: Pick<Cluster, 'adopted'> | undefined): [Step[], Cluster] {
  const random = new Random(seed);
  const draw = WITH_UNKNOWN_FAULT.includes(seed % 30) ? unknownFaultOf : random.chance(0.5) ? outageOf : cutOf;
  const [first, cluster] = draw(random, { ...random.pick(STORAGES), ...origin });
  // What was left behind may only stop the next replacement.
  const later = random.chance(0.25) ? [{ does: 'replace' }, { does: 'settle' }] : [];
  const steps = [...first, { does: 'settle' }, ...later];
  return [steps.map((step) => ({ ...step, seed: random.below(2 ** 31) }) as Step), cluster];
}

function unknownFaultOf(_: Random, cluster: Cluster): [object[], Cluster] {
  return [[{ does: 'outage', what: 'unknown fault' }], cluster];
}

function outageOf(random: Random, cluster: Cluster): [object[], Cluster] {
  const what = random.pick((Object.keys(EVENTS) as EventName[]).filter((one) => one !== 'unknown fault'));
  const kinds = IN_REBOOT.includes(what) ? REBOOTING : random.chance(0.5) ? WAITING : [];
  const edits = kinds.length > 0 ? [{ does: 'edit', kinds: [random.pick(kinds)] }] : [];
  // Only the VMs of a built cluster have all their volumes on shared storage.
  if (what === 'host that stays off')
    return [[{ does: 'outage', what }, { does: 'settle' }, { does: 'edit', kinds: ['Talos minor'] }], STORAGES.at(-1)!];
  return [[...edits, { does: 'outage', what }], what in OF_ADDRESSES ? { ...cluster, adopted: 'ISO' } : cluster];
}

function cutOf(random: Random, cluster: Cluster): [object[], Cluster] {
  const cut = (writes: number): object => ({ does: 'cut', what: random.pick(CUTS), write: 1 + random.below(writes) });
  if (random.chance(0.45)) {
    const replaces = random.pick(['controlplane', 'worker'] as const);
    return [[{ ...cut(writesOfReplacement(replaces, cluster)), replaces }], cluster];
  }
  const [kind, writes] = random.pick(WRITING);
  // Only a large cluster can spare a worker.
  return [
    [{ does: 'edit', kinds: [kind] }, cut(writes)],
    kind === 'worker removed' ? { ...cluster, isLarge: true } : cluster,
  ];
}

/** On Ceph, the new VM gets a copy of the template's disk. An adopted worker first hands its data disk to a holder. */
function writesOfReplacement(role: 'controlplane' | 'worker', { system, adopted }: Cluster): number {
  return 8 + (system === 'ceph' ? 8 : 0) + (role === 'worker' ? (adopted ? 5 : 1) : 0);
}
