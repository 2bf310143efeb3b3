import type { Finding, RunEvent, WayOut } from './publicTypes';

/*
 * What the commands print with --json, as `prox-ops/driver` exports it. The compiler checks each command against its type.
 * They are written out, because the types of the internal objects would make a user's compiler read those of every client.
 */

export type { Finding, RunEvent };

/** A change of one node. A node can have several, such as for Talos and for Kubernetes. */
export interface NodeUpdate {
  name: string;
  role: 'controlplane' | 'worker';
  /** `apply`, `drain`, `reboot` and `restart` change settings. `finish` continues an interrupted replacement. */
  action:
    | 'upgrade'
    | 'kubernetes'
    | 'replace'
    | 'roll back'
    | 'finish'
    | 'add'
    | 'remove'
    | 'apply'
    | 'drain'
    | 'reboot'
    | 'restart';
  /** Its present Talos release. Absent for a new node. */
  from?: string | undefined;
  to: string;
}

/** A change with its place in the run, for `beforeNode` and `afterNode`. */
export interface NextNode extends NodeUpdate {
  /** How many changes of this run come before it. */
  index: number;
  of: number;
}

/** What a run has done to one node. */
export interface NodeRecord {
  name: string;
  role: string;
  /** How its last change has ended, as in the event `node.finished`. `under way`: the run has ended in the middle of it. */
  outcome: Extract<RunEvent, { type: 'node.finished' }>['outcome'] | 'under way' | 'not started';
  /** It has got all the changes that the run has planned for it. */
  done: boolean;
  /** What went wrong. */
  message?: string;
}

export interface RunRecord {
  /** The nodes of the confirmed plan, in its order. */
  nodes: NodeRecord[];
  /** The nodes that still wait for a change: those that are not done, then those that the run has left out. */
  remaining: string[];
}

/** The event `run.finished`, with the record of its run. */
export interface RunResult extends Extract<RunEvent, { type: 'run.finished' }> {
  record: RunRecord;
}

export interface PlanNode extends NodeUpdate {
  /** From 1. */
  order: number;
  /** 0 without a VM. */
  vmId: number;
  why: string[];
  /** Seconds that the health checks keep running after its change. */
  watch?: number | undefined;
  /** How long it should take. `ms` is absent without a comparable earlier run. */
  expected?: { ms?: number; basis: string } | undefined;
  /** What LINSTOR has to move. */
  replicas?: { count: number; bytes: number } | undefined;
  storage?:
    { system: string; copies: number; bytes: number; fate: 'stays' | 'moved' | 'rebuilt' | 'lost' }[] | undefined;
}

export interface Plan {
  version: number;
  stack: string;
  /** Nothing blocks the rollout. */
  ready: boolean;
  nodes: PlanNode[];
  blockers: Finding[];
  warnings: Finding[];
  /** Resources that the nodes need, such as templates. `ops` are Pulumi's operations. */
  prepare: { urn: string; ops: string[] }[];
  /** Resources that change after the last node. */
  inPlace: { urn: string; ops: string[] }[];
  /** The resources of your own program that this run deletes or replaces. `type` is Pulumi's. */
  ownResources: { urn: string; type: string; name: string; action: 'delete' | 'replace' }[];
  /** What these changes do to running VMs. */
  effects: { vm: string; effect: string; why: string[] }[];
  /** The old and new values, without secrets. */
  differences?:
    | {
        node: string;
        peer?: string;
        of: string;
        setting: string;
        live?: string | undefined;
        next?: string | undefined;
      }[]
    | undefined;
  /** Nodes that the stack file holds on a release that is older than the active one. */
  held?: string[];
  /** Nodes whose interrupted change of settings is reverted first. */
  takenBack?: string[];
  /** Updates of kube-proxy, flannel and CoreDNS. */
  components?: string[];
  /** The maintenance window that is open, or the next one. Times are UTC. */
  window?: { start: string; end: string; open: boolean; text: string };
  parallel?: number;
  batches?: { nodes: string[]; alone?: string }[];
}

export interface ConfirmablePlan extends Plan {
  /** The plan for a person. */
  text: string;
  /** What the command would ask at a terminal. */
  question: string;
}

/** Something that is wrong with a node or with the whole cluster. */
export interface OutageCause {
  kind: string;
  code: string;
  layer: string;
  /** Absent: it is about the whole cluster. */
  node?: string;
  object: string;
  isDown: boolean;
  stopsApi: boolean;
  message: string;
  because?: string;
  way: WayOut;
}

/** Something abnormal that Proxmox, Talos or Kubernetes reports. It is for people: decide by `causes`. */
export interface SystemSign {
  /** Absent: it is about the cluster's endpoint. */
  node?: string;
  /** Who reports it, such as `Proxmox`, `kernel` or `etcd`. */
  source: string;
  /** When it last happened, in UTC. For a state that has no time: when it was read. */
  at: string;
  secondsAgo: number;
  text: string;
}

export interface StatusNode {
  name: string;
  wanted: { talos: string; kubernetes: string };
  /** It differs from the stack file, or is held on a release that is older than the active one. */
  stale: boolean;
  differs: string[];
  /** These four are absent while Kubernetes does not list the node. */
  ready?: boolean;
  schedulable?: boolean;
  talos?: string;
  kubelet?: string;
  /** The image factory's id of its extensions. */
  schematic?: { id?: string; hasNone?: boolean; trouble?: string } | undefined;
}

export interface Status {
  /** Why the cluster is not simply running. */
  situation?:
    | { kind: 'not built' | 'destroyed' | 'off' | 'unreachable' | 'host drained' | 'half rolled'; message: string }
    | undefined;
  causes: OutageCause[];
  /** A few for each broken or unfinished node, the most telling first. */
  signs: SystemSign[];
  nodes: StatusNode[];
  differences: {
    node: string;
    of: string;
    setting: string;
    found?: string | undefined;
    wanted?: string | undefined;
    text: string;
    message?: string;
    /** Only for a manual change: how to keep it, and how to undo it. */
    ways?: { keep?: WayOut; undo: WayOut };
  }[];
  /** Nodes that could not be compared with the stack file. */
  unread: string[];
  /** A sentence for each VM that is off. */
  stopped: string[];
  /** The rollout lease. `holder` is empty while it is free, and `inProgress` has the nodes that are out of service. */
  lease?: { holder: string; run: string; inProgress: { node: string; step: string }[]; host?: string } | undefined;
  /** What is faulty in LINSTOR. */
  faulty?: string[];
  /** Why LINSTOR could not be asked. */
  linstorTrouble?: string | undefined;
  backup?: { created: string; address: string } | undefined;
  pause?: { by: string; at: string; reason?: string | undefined } | undefined;
  /** Why the edits of the stack file have not been applied. */
  waiting?: string | undefined;
}

export interface HealthCheck {
  id: string;
  describe: string;
  how: string;
  result:
    | { outcome: 'pass'; found: string }
    | { outcome: 'skipped'; why: string }
    | {
        outcome: 'fail';
        expected: string;
        found: string;
        message?: string | undefined;
        problems?: { key: string; text: string; message?: string; node?: string; remedy?: string }[];
      };
}

export interface Health {
  ok: boolean;
  passed: number;
  /** Checks that apply to this cluster. */
  total: number;
  summary: string;
  message?: string;
  checks: HealthCheck[];
  causes?: OutageCause[];
  /** As in `Status`. Absent if all is well. */
  signs?: SystemSign[];
  /** Why pods were stuck when a wait timed out. */
  reasons?: string[];
  /** No check could run, because the Kubernetes API does not answer. */
  lacksApi?: true;
  /** These two are only in the report of one node. */
  node?: string;
  /** The log of an application has no lines, but the `command` that shows it. */
  logs?: { source: string; lines: string[]; trouble?: string; command?: string }[];
}

export interface PolicyFinding {
  policy: string;
  /** What the policy protects against. */
  description: string;
  /** `mandatory` blocks the change. */
  level: string;
  message: string;
  /** Absent: it is about the whole stack. */
  urn?: string | undefined;
  node?: string | undefined;
}

/** What the policies say about the pending changes. */
export interface PolicyCheck {
  /** No mandatory policy is violated. */
  ok: boolean;
  stack: string;
  /** How many were checked. */
  resources: number;
  findings: PolicyFinding[];
  /** Checks that need values which only the update knows. */
  postponed: PolicyFinding[];
  /** The resources that would change. */
  changes: { action: string; urn: string; type: string; name: string; node?: string | undefined; paths: string[] }[];
  /** Only with `roll`: what happens to each node. */
  nodes?: (Omit<NodeUpdate, 'role'> & { why: string[] })[];
  /** It has violations, but would have none as a rollout. */
  passesAsRollout?: true;
}

export interface SavedBackup {
  /** A path or an S3 address. */
  address: string;
  created: string;
  bytes: number;
  /** Paths of the project's files in it. */
  files: string[];
  /** Paths of the project's other files. That of a whole folder ends with a slash. */
  lacks: string[];
  /** Older archives that were removed. */
  pruned: string[];
  /** What failed, although the archive was saved. */
  warnings: string[];
}

/** The release that the stack file now asks for. */
export interface ActiveRelease {
  slot: 'a' | 'b';
  talos: string;
  kubernetes: string;
  /** Why nodes may not be able to get it. */
  warnings: string[];
}
