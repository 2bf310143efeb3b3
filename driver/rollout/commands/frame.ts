import type { Permissions } from '../../engine/pulumi/engine';
import type { UsersLoss } from '../../engine/state/usersResources';
import type { Deletion } from '../../engine/vms/doomed';
import type { RunNode } from '../../run/events';
import { notConfirmed } from '../../run/exit';
import { type Result, stoppedBy } from '../common/outcome';
import { type Basis, type Confirmed, type Session, startRun } from '../common/run';
import { consentsTo } from '../common/update';
import { refuseOtherProgram } from '../guards/otherProgram';
import { changeInOrder, type LoopRun } from './loop';

/** One entry of a plan. A node may have several. */
export type Change = Omit<RunNode, 'actions'> & { action?: string };

/** What a command wants to do, once its preflight has passed. */
export interface Proposal {
  command: string;
  /** The words that run it again. Default: `command`. */
  again?: string;
  changes: Change[];
  /** The most that may happen to each node. */
  permissions: Permissions;
  basis: Basis;
  /** The VMs that the run may delete. */
  deletions?: Deletion[];
  /** The user's own resources that it deletes or replaces. */
  usersLosses?: UsersLoss[];
  /** Nodes that earlier runs have left out of service. */
  inProgress?: string[];
  parallel?: number;
  /** Asks the user. */
  confirm: () => Promise<boolean>;
}

export type ProposingSession = Omit<LoopRun, 'basis'> & Pick<Session, 'runId' | 'holder'>;

/**
 * Turns a plan into a permission. No command changes a node before this has returned.
 * @returns undefined if the user declines. @throws Blocked if the program was edited meanwhile.
 */
export async function confirmRun<Given extends ProposingSession>(
  session: Given,
  proposal: Proposal,
): Promise<Confirmed<Given> | undefined> {
  const { command, again = command, changes, permissions, basis, deletions, usersLosses } = proposal;
  if (!(await proposal.confirm())) return undefined;
  refuseOtherProgram({ ...session, basis }, 'its first change', again);
  const consents = consentsTo(session.log, deletions, usersLosses);
  // An `up` without a node often has nothing to do, and a start would notify the user.
  if (command !== 'up' || changes.length > 0) logStart(session, proposal);
  return startRun(session, permissions, basis, consents);
}

/**
 * The whole run of a command that changes its nodes in one go.
 * @returns why it has stopped; undefined if the change has succeeded.
 */
export async function runProposal<Given extends ProposingSession>(
  session: Given,
  proposal: Proposal,
  change: (confirmed: Confirmed<Given>) => Promise<unknown>,
): Promise<Result | undefined> {
  const { command, again = command, changes } = proposal;
  const confirmed = await confirmRun(session, proposal);
  if (!confirmed) return stoppedBy(notConfirmed(), session.log);
  const all = (): Promise<Change[]> => Promise.resolve(changes);
  return changeInOrder(confirmed, { again, changes, nextBatch: all, change: () => change(confirmed) });
}

function logStart(
  { log, runId, holder, stack }: ProposingSession,
  { command, changes, inProgress, parallel = 1 }: Proposal,
): void {
  const shown = ({ name, role, from, to, kubernetes, watch, expectedMs }: Change, own: Change[]): RunNode => {
    const actions = own.flatMap(({ action }) => action ?? []);
    return { name, role, from, to, kubernetes, watch, expectedMs, ...(actions.length > 0 && { actions }) };
  };
  // The last change of a node has its final release.
  const nodes = [...new Map(changes.map((change) => [change.name, change])).values()].map((last) =>
    shown(
      last,
      changes.filter(({ name }) => name === last.name),
    ),
  );
  log.emit({
    type: 'run.started',
    runId,
    command,
    stack: stack.name,
    holder,
    nodes,
    ...(changes.length > nodes.length && { changes: changes.map((change) => shown(change, [change])) }),
    ...(inProgress && { inProgress }),
    ...(parallel > 1 && { parallel }),
  });
}
