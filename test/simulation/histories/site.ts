import type { OutageCause } from '../../../driver/run/results';
import type { WayOut, Ways } from '@prox-ops/operations/runtime/findings/finding';
import { parseAllDocuments } from 'yaml';
import type { ActionId } from '../../../driver/plan/drift/actions';

/** What a node really has, as the world knows it and not as prox-ops reports it. */
export interface TrueNode {
  talos: string;
  kubernetes: string;
  host: string;
  /** MiB. */
  memory: number;
  sysctls: Record<string, string>;
  runs: boolean;
  /** Changes with every boot. */
  boot: string;
}

/** The parts of `--json` that a history decides by. */
export interface Blocker {
  object?: string;
  code?: string;
  node?: string | undefined;
  message?: string;
  /** The names by which `rollout.expendableVolumes` accepts its loss. */
  lost?: string[];
  ways?: Ways;
  next?: WayOut;
  /** Of a difference: what was done in Proxmox. */
  action?: ActionId;
  cause?: { kind: string };
}

export interface Status {
  differences: { node: string; text: string; ways?: Ways; action?: ActionId }[];
  unread: string[];
  causes: OutageCause[];
  /** What the command prints without `--json`. */
  printed?: string;
  /** A run has left a node out of service. */
  isUnfinished: boolean;
}

export interface Plan {
  nodes: { name: string; action: string }[];
  blockers: Blocker[];
  warnings: Blocker[];
}

export interface Ended {
  exitCode: number | 'killed';
  /** Of its preflight. Undefined: it has ended before that. */
  blockers?: Blocker[];
  /** The nodes that it began to change. */
  begun: string[];
  /** What it has printed at its end. */
  output: string;
}

export type ByHand =
  | { what: 'upgrade'; talos: string }
  | { what: 'kubelet'; version: string }
  | { what: 'patch'; sysctl: string; value: string; mode?: 'staged' }
  | { what: 'memory'; memory: number }
  | { what: 'migrate'; host: string }
  | { what: 'stop' };

/** What the owner does while a command runs. */
export interface Meanwhile {
  /** When this many phases have started. 0: when the plan is confirmed. */
  phases: number;
  act: () => void;
}

export function sysctlsIn(configuration = ''): TrueNode['sysctls'] {
  const [first] = parseAllDocuments(configuration);
  return (first?.toJS() as { machine?: Partial<TrueNode> } | undefined)?.machine?.sysctls ?? {};
}

/** A cluster with its stack file, in the simulation or in the lab. */
export interface HistorySite {
  /** The text of the stack file. */
  text: string;
  /** Runs `prox-ops ARGS` with `--yes`. @param killedAt it is killed when this many phases have started. */
  run(args: string[], killedAt?: number, meanwhile?: Meanwhile): Promise<Ended>;
  /** Runs `pulumi refresh`. */
  refresh(): Promise<void>;
  /** @throws if the cluster does not answer. */
  status(): Promise<Status>;
  /** Undefined: it is refused before there is a plan. */
  plan(): Promise<Plan | undefined>;
  byHand(node: string, change: ByHand): Promise<void>;
  nodes(): Promise<Record<string, TrueNode>>;
  /** The safety rules that were broken so far. */
  violations(): string[];
}
