import { uniqBy } from 'es-toolkit/array/uniqBy';
import type { CauseKind, SystemLayer } from './causeKinds.js';
import type { NodeDifference } from './difference.js';
import type { BlockerCode, FindingCode } from './findingCodes.js';
import type { FindingSubject } from './subject.js';
import type { RemainingWork } from '../time/waiting.js';
import { counted } from '../words.js';

export const TOPICS = [
  'reachability',
  'lock',
  'node',
  'etcd',
  'version',
  'budget',
  'pod',
  'scheduling',
  'storage',
  'health',
  'template',
  'proxmox',
  'policy',
] as const;
type Topic = (typeof TOPICS)[number];

export const EFFECTS = ['data loss', 'downtime'] as const;

/** Something that is wrong with the live cluster, or that would go wrong in a rollout. */
export interface Finding extends Waiting {
  /** Whole sentences: the consequence and its cause. */
  message: string;
  /** These two are only for values that a script would read: versions, sizes, counts. */
  expected?: string | undefined;
  found?: string | undefined;
  /** The kind of problem. Only findings of earlier releases have none. */
  code?: FindingCode;
  /** blocker: the rollout would stop, or must not start. warning: it continues, at this cost or after this wait. */
  severity: 'blocker' | 'warning';
  topic: Topic;
  /** The node whose replacement is affected; absent: all of them. A health check names only a node that causes the problem. */
  node?: string;
  /** For people: a pod, a budget, a LINSTOR resource, a Proxmox host … A health check recognizes its problem by it. */
  object: string;
  /** `object` as data. Only a finding that is related to others needs it. */
  subject?: FindingSubject;
  /** It reports only this cost of a change. */
  effect?: (typeof EFFECTS)[number];
  /** The names by which `rollout.expendableVolumes` accepts a loss. Absent: no setting accepts it. */
  lost?: string[];
  /** The name by which `rollout.acceptMissing` accepts the failure of a health check. Absent: it cannot be accepted. */
  acceptedAs?: string;
  /** The application that is down, if `object` is only its pod. */
  workload?: string;
  /** The node that does not work, if the advice is to fix or replace it. */
  brokenNode?: string;
  /** The LINSTOR satellites that are offline, if it follows from nothing else. */
  offlineSatellites?: string[];
  /** Only if a node differs from the stack file, although no one has edited that file. */
  difference?: NodeDifference;
  /** Only for a change that was made outside of prox-ops. */
  ways?: Ways;
  /** Only for such a change: the code of the rule that would refuse its effect. */
  refusedAs?: BlockerCode;
  /** What to do. Absent: `message` says everything. */
  next?: WayOut;
  /** Only if the diagnosis has made this finding, or one from which it follows. */
  cause?: {
    kind: CauseKind;
    layer: SystemLayer;
    /** Absent: it is about the whole cluster. */
    node?: string;
    /** The node, or the cluster, does not serve. */
    isDown: boolean;
    /** It takes a control plane or all of them from the Kubernetes API. */
    stopsApi: boolean;
    /** Only for a node whose VM does not run: a clause that can follow "because". */
    because?: string;
  };
}

/** What a wait for the health checks needs to know about a problem. */
interface Waiting {
  /** The pod that does not work. A timeout quotes its events. */
  pod?: { namespace: string; name: string; uid?: string };
  /** The workload that lacks pods, with the condition in which it says why. A timeout quotes that, or else its events. */
  controller?: { kind: string; namespace: string; name: string; failure?: string };
  /** It comes and goes, like the pod of a CronJob, so no baseline shows whether it is new. It stops no rollout. */
  occasional?: true;
  /** It is about a pod of the pod network or the control plane, on a node that works. */
  essential?: true;
  /** Storage that copies data: it only needs time. */
  recovering?: true;
  /** Its controller tries again `at` this time, in milliseconds since the epoch. `ask` returns false if that is forbidden. */
  retry?: { at: number; ask: () => Promise<boolean> };
  /** How far it is from being solved, if that can be measured. */
  left?: RemainingWork;
}

/** A finding of a rule that always fills in these fields. */
export type FindingWith<Field extends keyof Finding> = Finding & { [One in Field]-?: NonNullable<Finding[One]> };

/** An edit of the stack file. `key` is a path like `nodes.w1.host`. */
export interface StackEdit {
  key: string;
  value: unknown;
  /** `value` has further entries of a list. */
  appends?: true;
}

/** What to do, as a sentence and for a script: make the edits, then run the commands. Without either, a person is needed. */
export interface WayOut {
  /** Whole sentences, shown as they are. What the user pastes ends its line, without a full stop. */
  text: string;
  edits?: StackEdit[];
  /** Commands that come before `command`. */
  first?: string[][];
  /** The program and its arguments. */
  command?: string[];
  /** The Proxmox host on which `qm` and `pvesm` must run. */
  host?: string;
}

export interface Ways {
  keep?: WayOut;
  undo: WayOut;
}

/** One finding, several or none. */
export type FindingOrList = Finding | Finding[];

export type FindingDetails = Partial<Omit<Finding, 'code' | 'severity'>> & { object: string; message: string };

/** No blocker is without a way out. One that is only text needs a person. */
export interface WithWayOut {
  next: WayOut;
}

interface Makers {
  blocker: (code: BlockerCode, details: FindingDetails & WithWayOut) => Finding;
  warning: (code: FindingCode, details: FindingDetails) => Finding;
}

/**
 * Functions that make findings of this topic, unless they name another one. The `message` of a finding has the
 * consequence and its cause, and names the node and the object: it is shown without them.
 */
export function findingsAbout(topic: Topic): Makers {
  const make =
    (severity: Finding['severity']) =>
    (code: FindingCode, details: FindingDetails): Finding => ({ code, severity, topic, ...details });
  return { blocker: make('blocker'), warning: make('warning') };
}

/** Each message once. Long lists are cut. */
export function firstMessages(messages: readonly string[], most = 5): string[] {
  const all = [...new Set(messages)];
  const more =
    all.length > most ? [`${counted(all.length - most, 'more problem is', 'more problems are')} not shown.`] : [];
  return [...all.slice(0, most), ...more];
}

/** Each finding once: a rule about the whole cluster may be asked for several nodes. */
export function distinctFindings(findings: readonly Finding[]): Finding[] {
  return uniqBy(findings, (finding) => JSON.stringify(finding));
}
