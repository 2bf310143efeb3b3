import { KubernetesError } from '../clients/kubernetes.js';
import type { HeldLease } from '../lease/rolloutLease.js';
import { waitFor, type Step } from '../step/step.js';
import { readNode } from '../node/cordon.js';
import { onError, PreconditionFailed } from '../runtime/errors.js';
import { isAcceptedMissing } from '../workloads/accepted.js';
import { symptomsText, sentencesOf } from '../cluster/check.js';
import { fluxProblems, type FluxFinding } from './flux.js';
import { isBroken } from '../cluster/nodes.js';

/** Milliseconds. */
const LOOK_EVERY = 5_000;

/**
 * Waits until Flux has finished what it is doing. A drain may interrupt that work, and only its result shows whether an
 * object fails without our help.
 * @returns the keys of the objects that have failed. Flux retries these, so they may be at work again at any moment.
 * @throws PreconditionFailed if one stays at work.
 */
export async function waitForFlux(step: Step, { wasInService, record }: HeldLease): Promise<ReadonlySet<string>> {
  const { session, settings, ctx } = step;
  let failed = new Set<string>();
  let working: FluxFinding[] = [];
  // Flux may wait for pods of a node that is out of service or broken.
  if (!wasInService || record.inProgress.length > 1) return failed;
  const leaveToHealthCheck = onError([KubernetesError], () => ({ problems: [] }));
  await waitFor<void>(step, {
    timeout: settings.healthTimeout,
    every: LOOK_EVERY,
    look: async () => {
      const { problems } = await fluxProblems(session.kubernetes, ctx.clock.now()).catch(leaveToHealthCheck);
      failed = new Set(
        problems.filter(({ object, atWork }) => !atWork || failed.has(object)).map(({ object }) => object),
      );
      working = problems.filter(
        ({ object, acceptedAs }) => !failed.has(object) && !isAcceptedMissing(acceptedAs, settings),
      );
      if (working.length === 0 || isBroken(await readNode(step))) return { done: undefined };
      return { waiting: `Flux to finish its work: ${symptomsText(working)}`, left: { objects: working.length } };
    },
    onTimeout: () => {
      const subjects = working.map(({ acceptedAs }) => acceptedAs);
      throw new PreconditionFailed({
        message: `Flux has not finished its work within ${settings.healthTimeout} s (rollout.healthTimeout), and a drain could interrupt it. ${sentencesOf(working).join(' ')}`,
        expected: `Flux to finish its work within ${settings.healthTimeout} s (rollout.healthTimeout), because a drain could interrupt it`,
        found: symptomsText(working),
        remedy: { fix: 'wait until Flux has finished', next: 'retry', accept: ['continue without waiting', subjects] },
      });
    },
  });
  return failed;
}
