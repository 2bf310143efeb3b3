import type { ActionId } from '../../../driver/plan/drift/actions';
import { Random } from '../random';
import type { Cut } from './badDays/cuts';
import type { EventName } from './badDays/events';
import { type BelongingName, BELONGINGS } from './belongings';
import { editNames, type EditName } from './edits';
import { IN_PROXMOX } from './inProxmox';
import type { ByHand } from './site';
import { TRAPS, type TrapName } from './traps/traps';

/** What an owner does. Each step has its own seed, so it stays the same when a shrunk history leaves out another one. */
export type Step = { seed: number } & (
  | { does: 'edit'; kinds: EditName[] }
  /** While `roll` runs. */
  | { does: 'edit in a run'; kinds: EditName[] }
  /** A plain `roll`, which decides about no change by hand. */
  | { does: 'whole run' }
  /** `pulumi refresh`. */
  | { does: 'refresh' }
  /** The last edit. */
  | { does: 'take back' }
  /** `roll --max-nodes 1`, or `--nodes` with one node. */
  | { does: 'partial run' }
  /** Perhaps followed by `abort`. */
  | { does: 'killed run' }
  | { does: 'rollback' }
  | { does: 'by hand'; what: ByHand['what'] }
  | { does: 'in Proxmox'; what: ActionId }
  /** Puts something on VMs that a new VM would lack. */
  | { does: 'keep'; what: BelongingName }
  /** `roll --replace` with the node that the owner has last touched in Proxmox. */
  | { does: 'replace' }
  /** A host with a control plane and a worker dies. It is removed from Proxmox, or it returns. */
  | { does: 'lost host' | 'silent host' }
  /** Another cluster with the same names is built in the same Proxmox. */
  | { does: 'second cluster' }
  /** Makes a deletion look harmless, and runs `roll`. With `badReads`, one read of Proxmox goes wrong before each deletion. */
  | { does: 'trap'; what: TrapName; badReads?: true }
  /** Hardware or the network fails, and the owner may run a command before looking at it. */
  | { does: 'outage'; what: EventName }
  /** A run loses something after one of its writes to Proxmox. */
  | ({ does: 'cut' } & Cut)
  /** Reads the advice of `orphans`. */
  | { does: 'orphans' }
  /** Does what prox-ops advises, until the cluster matches the stack file. */
  | { does: 'settle' }
);

const BY_HAND: ByHand['what'][] = ['upgrade', 'kubelet', 'patch', 'memory', 'migrate', 'stop'];
const RELEASES: EditName[] = ['Talos patch', 'Talos minor', 'Kubernetes patch', 'merged release'];

/** A history of at least `length` steps, which ends with a settled cluster. */
export function historyOf(seed: number, length: number, isLab = false): Step[] {
  const random = new Random(seed);
  const steps: Step[] = [];
  const add = (step: object): void => void steps.push({ ...step, seed: random.below(2 ** 31) } as Step);
  const kinds = (): EditName[] =>
    Array.from({ length: 1 + random.below(3) }, () => random.pick(random.chance(0.25) ? RELEASES : editNames(isLab)));
  while (steps.length < length) {
    // With the real engine, settling takes minutes.
    const between = Array.from({ length: isLab ? 3 + random.below(6) : 1 + random.below(5) }, () => random.next());
    for (const [index, chance] of between.entries()) {
      if (chance < 0.25) {
        add({ does: 'by hand', what: random.pick(BY_HAND) });
        if (random.chance(0.3)) add({ does: 'refresh' });
      } else if (chance < 0.6 || index === 0) {
        add({ does: 'edit', kinds: kinds() });
        if (random.chance(isLab ? 0.15 : 0.25)) add({ does: 'edit in a run', kinds: kinds().map(inEditor) });
      } else
        add({ does: random.pick(['take back', 'partial run', 'partial run', 'killed run', 'killed run', 'rollback']) });
    }
    add({ does: steps.length + 1 < length && random.chance(0.4) ? 'whole run' : 'settle' });
  }
  return steps;
}

/** Edits that give a node a new VM, or change its VM. */
const OF_VMS: EditName[] = ['host', 'address', 'memory', 'cores', 'system disk', 'data disk', 'tag'];

/** One or two things done in Proxmox, often with an edit that meets them, and then what prox-ops advises. */
export function proxmoxHistoryOf(seed: number): Step[] {
  const random = new Random(seed);
  const actions = Object.keys(IN_PROXMOX) as ActionId[];
  const sometimes = (chance: number, step: object): object[] => (random.chance(chance) ? [step] : []);
  const act = (): object => ({ does: 'in Proxmox', what: random.pick(actions) });
  const edit = (): object => ({ does: 'edit', kinds: [random.pick(random.chance(0.8) ? OF_VMS : editNames(false))] });
  const replace = { does: 'replace' };
  const ofHost = (): object[] => [
    { does: random.chance(0.75) ? 'lost host' : 'silent host' },
    ...sometimes(0.3, { does: 'settle' }).flatMap((settle) => [settle, act()]),
  ];
  const ofVms = (): object[] => [
    act(),
    ...sometimes(0.3, act()),
    ...sometimes(0.1, { does: 'refresh' }),
    ...sometimes(0.3, edit()),
    ...sometimes(0.4, random.pick([replace, replace, replace, { does: 'whole run' }, { does: 'killed run' }])),
  ];
  const steps = [...(random.chance(0.1) ? ofHost() : ofVms()), { does: 'settle' }, ...sometimes(0.3, replace)];
  if (steps.at(-1) === replace) steps.push({ does: 'settle' });
  return steps.map((step) => ({ ...step, seed: random.below(2 ** 31) }) as Step);
}

/** Edits that change which nodes share a host, or that evacuate a worker. */
const OF_HOSTS: EditName[] = ['host', 'host', 'host', 'worker added', 'worker removed', 'control plane exchanged'];

/** Workers are moved, added and removed among hosts that they share, in runs that may be partial or killed. */
export function hostHistoryOf(seed: number): Step[] {
  const random = new Random(seed);
  const sometimes = (chance: number, step: object): object[] => (random.chance(chance) ? [step] : []);
  const round = (): object[] => [
    ...sometimes(0.2, { does: 'by hand', what: 'migrate' }),
    ...Array.from({ length: 1 + random.below(3) }, () => ({ does: 'edit', kinds: [random.pick(OF_HOSTS)] })),
    ...sometimes(0.4, { does: random.pick(['partial run', 'killed run']) }),
    ...sometimes(0.8, { does: 'whole run' }),
  ];
  const steps = [...round(), { does: 'settle' }, ...round(), { does: 'settle' }];
  return steps.map((step) => ({ ...step, seed: random.below(2 ** 31) }) as Step);
}

/** Edits that would take a VM away, or its data disk. */
const TAKING: EditName[] = [
  'Talos minor',
  'Talos minor',
  'host',
  'worker removed',
  'data disk removed',
  'control plane exchanged',
];

/** The owner keeps things on the VMs, and then asks for a change that would delete some of them. */
export function belongingsHistoryOf(seed: number): Step[] {
  const random = new Random(seed);
  const kept = (Object.keys(BELONGINGS) as BelongingName[]).filter(() => random.chance(0.4));
  const change = (): object[] => [
    { does: 'edit', kinds: [random.pick(TAKING)] },
    ...(random.chance(0.7)
      ? [{ does: random.pick(['whole run', 'whole run', 'partial run', 'killed run', 'replace']) }]
      : []),
    { does: 'settle' },
  ];
  const steps = [...kept.map((what) => ({ does: 'keep', what })), ...change(), ...(random.chance(0.3) ? change() : [])];
  return steps.map((step) => ({ ...step, seed: random.below(2 ** 31) }) as Step);
}

/** A trap for a deletion, often next to a second cluster, and then what prox-ops advises. */
export function trapHistoryOf(seed: number): Step[] {
  const random = new Random(seed);
  const what = random.pick(Object.keys(TRAPS) as TrapName[]);
  const hasNeighbour = random.chance(0.35);
  const badReads = (what === 'replacement' || what === 'moved data disk' || random.chance(0.35)) && { badReads: true };
  const steps = [
    ...(hasNeighbour ? [{ does: 'second cluster' }] : []),
    { does: 'trap', what, ...badReads },
    ...(random.chance(hasNeighbour ? 0.5 : 0.15) ? [{ does: 'orphans' }] : []),
    { does: 'settle' },
  ];
  return steps.map((step) => ({ ...step, seed: random.below(2 ** 31) }) as Step);
}

/** Without the command `release`. */
function inEditor(kind: EditName): EditName {
  return /^(Talos|Kubernetes) /.test(kind) ? 'merged release' : kind;
}

/** Each two kinds of edit at once. */
export function pairHistories(): Step[][] {
  const names = editNames(false);
  return names.flatMap((first, index) =>
    names.slice(index).map((second, more): Step[] => {
      const seed = 100 * index + more;
      return [
        { does: 'edit', kinds: [first, second], seed },
        { does: 'settle', seed },
      ];
    }),
  );
}

/** Leaves out every step and every edit that the failure does not need. */
export async function shrunk(history: Step[], fails: (steps: Step[]) => Promise<boolean>): Promise<Step[]> {
  const smaller = history.flatMap((step, index): Step[][] => {
    const kinds = 'kinds' in step && step.kinds.length > 1 ? step.kinds : [];
    const fewer = kinds.map((_, left) => history.with(index, { ...step, kinds: kinds.toSpliced(left, 1) } as Step));
    return [history.toSpliced(index, 1), ...fewer];
  });
  for (const candidate of smaller) if (await fails(candidate)) return shrunk(candidate, fails);
  return history;
}
