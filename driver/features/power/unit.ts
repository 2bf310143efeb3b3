import type { NodeTarget } from '@prox-ops/operations/runtime/contract/contract';
import type { Finding } from '@prox-ops/operations/runtime/findings/finding';
import { findingsOf } from '@prox-ops/operations/runtime/findings/refusal';
import type { Ending, Run } from '@prox-ops/operations/procedure/changeNodes';
import { type Proposal, type ProposingSession, runProposal } from '../../rollout/commands/frame';
import { CLUSTER_ONLY, type Confirmed } from '../../rollout/common/run';
import { nodeLog } from '../../rollout/node/procedureRun';
import { CommandError } from '../../run/exit';

export interface ShutdownUnit extends Pick<Proposal, 'command' | 'again'> {
  /** With their Talos releases, for the event log. */
  nodes: (Pick<NodeTarget, 'name' | 'role'> & { talos: string })[];
  /** Default: the command itself is the confirmation. */
  confirm?: Proposal['confirm'];
  /** Default: none, for a method that runs no lifecycle step. */
  permissions?: Proposal['permissions'];
  /** Ctrl-C, if it may undo the change. */
  signal?: AbortSignal;
  isLocked?: () => Promise<boolean>;
}

/**
 * Runs a half of the procedure on a host or on the whole cluster, and logs it for each of the nodes.
 * @throws CommandError with the exit code of its ending, unless it succeeds.
 */
export async function changeAsUnit<Given extends Omit<ProposingSession, 'signal'>>(
  session: Given,
  { nodes, signal, isLocked, ...proposal }: ShutdownUnit,
  half: (procedure: Run, confirmed: Confirmed<Given>) => Promise<Ending | undefined>,
): Promise<void> {
  const { log } = session;
  const changes = nodes.map(({ name, role, talos }) => ({ name, role, from: talos, to: talos }));
  let why: string | undefined;
  const findings: Finding[] = [];
  const stop = await runProposal(
    { ...session, signal: signal ?? new AbortController().signal },
    { confirm: () => Promise.resolve(true), permissions: {}, basis: CLUSTER_ONLY, ...proposal, changes },
    async (confirmed) => {
      const logged = nodeLog(log, changes, 'finished');
      for (const { name } of nodes) logged.started(name);
      const procedure: Run = {
        signal,
        ...(isLocked && { isLocked }),
        report: (message, name) => log.progress(`${name}: ${message}`),
        ended: (_name, _ending, message = '', error) => {
          why = message;
          findings.push(...findingsOf(error));
        },
      };
      const ending = (await half(procedure, confirmed)) ?? 'changed';
      for (const { name } of nodes) logged.ended(name, ending);
      if (ending === 'restored') why = `${why}\nAll nodes are in service again.`;
    },
  );
  if (stop) throw new CommandError(stop.message ?? why ?? '', stop.exitCode, findings);
}
