import type { Ways } from '@prox-ops/operations/runtime/finding';

/** What a node really has, as the world knows it and not as prox-ops reports it. */
export interface TrueNode {
  talos: string;
  kubernetes: string;
  host: string;
  /** MiB. */
  memory: number;
  runs: boolean;
  /** Changes with every boot. */
  boot: string;
}

/** The parts of `--json` that a history decides by. */
export interface Blocker {
  code?: string;
  message?: string;
  ways?: Ways;
}

export interface Status {
  differences: { node: string; text: string; ways?: Ways }[];
  unread: string[];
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
  /** For the reader of a failure. */
  output: string;
}

export type ByHand =
  | { what: 'upgrade'; talos: string }
  | { what: 'kubelet'; version: string }
  | { what: 'patch'; sysctl: string; value: string }
  | { what: 'memory'; memory: number }
  | { what: 'migrate'; host: string }
  | { what: 'stop' };

/** A cluster with its stack file, in the simulation or in the lab. */
export interface HistorySite {
  /** The text of the stack file. */
  text: string;
  /** Runs `prox-ops ARGS` with `--yes`. @param killedAt it is killed when this many phases have started. */
  run(args: string[], killedAt?: number): Promise<Ended>;
  /** @throws if the cluster does not answer. */
  status(): Promise<Status>;
  /** Undefined: it is refused before there is a plan. */
  plan(): Promise<Plan | undefined>;
  byHand(node: string, change: ByHand): Promise<void>;
  nodes(): Promise<Record<string, TrueNode>>;
  /** The safety rules that were broken so far. */
  violations(): string[];
}
