import type { Finding } from '@prox-ops/operations/runtime/findings/finding';
import type { StackConfig } from '../../../config/schema';
import type { FailedRelease } from '../../plan/failedReleases';
import type { PreflightReport } from '../../plan/preflightReport';
import type { PlannedNode, Plan } from '../../plan/rollPlan';
import type { Digests } from './run';

/** What the user has asked of `roll` or `plan`. `requestFrom` makes it from the flags. */
export interface Request {
  /** Each of these two narrows the run: to these nodes, and to those of this role. */
  readonly nodes?: string[];
  readonly role?: PlannedNode['role'];
  /** The most nodes that the run changes. It may be infinite. */
  readonly maxNodes: number;
  /** These nodes get a new VM even if they are up to date. */
  readonly replace: string[];
  /** Each of these two replaces its key below `rollout` in the stack file. */
  readonly strategy?: StackConfig['rollout']['strategy'];
  readonly suspendFlux?: string[];
  /** The user has approved a new major release of Talos. */
  readonly approveMajor: boolean;
  /** The most workers that are replaced at the same time. */
  readonly parallel: number;
  /** Start nodes only in the maintenance windows of the stack file, and give none a release that has failed. */
  readonly unattended: boolean;
  /** Seconds, which may be infinite. A node is started only if it should be finished by then. */
  readonly timeLimit: number;
  /** The node that the driver itself runs on, if it runs in the cluster. */
  readonly ownNode?: string;
}

/** Who has started `roll`: a person, a timer or a script. The run asks it, and reports to it. */
export interface Caller {
  /** The releases that its earlier runs have rolled back. */
  failedReleases: FailedRelease[];
  /** It could not follow the advice to run again. So after finishing a node that blocked the others, the run plans again. */
  isScript: boolean;
  /** Nothing is changed when it returns false. */
  confirm: (plan: Plan, report: PreflightReport) => Promise<boolean>;
  /** Asked before each batch. With a reason, the run begins no further node. */
  whyPaused: () => Promise<string | undefined>;
  /** Called when the state has everything that the stack file describes. */
  afterLastUpdate: (digests: Digests) => Promise<void>;
  // The run reads the cluster for each of the next three, so it does that only for a caller that listens.
  onEarlyBlockers?: EarlyBlockersListener | undefined;
  /** Awaited before each change of a node, unless a node is out of service. With a reason, the run stops there. */
  whyNotNode?: NodeQuestion | undefined;
  /** The same after each change. */
  whyStopAfterNode?: NodeQuestion | undefined;
}

/** Gets what is known to block the rollout while its preview still runs. The preflight reports the same again. */
export type EarlyBlockersListener = (blockers: Finding[]) => void;

/** @returns why the run must stop, as a clause that can follow "because". */
export type NodeQuestion = (node: PlannedNode, position: { index: number; of: number }) => Promise<string | undefined>;
