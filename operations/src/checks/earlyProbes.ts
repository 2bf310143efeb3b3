import { KubernetesError, KubernetesUnreachable } from '../clients/kubernetes.js';
import { holds, type Node } from '../clients/kubernetesObjects.js';
import { fenced, requireLease } from '../lease/rolloutLease.js';
import { readNode } from '../node/cordon.js';
import { runContext } from '../runtime/contract/runContext.js';
import { onError } from '../runtime/errors.js';
import { assertOwnCluster } from '../step/ownCluster.js';
import type { Step } from '../step/step.js';
import { probeInStep } from './network.js';
import { beforeChange, Lookups, NAME_PATHS, testsNames } from './outsideNames.js';
import { checkContextOf } from './runner.js';

/**
 * Starts the test pods of the next two checks: the one after this node's change, and the one before the next node's. Call it when
 * the returning node is Ready. The pods then run while it waits for etcd or its storage. A check that finds no such pod starts its own.
 */
export async function startProbes(step: Step): Promise<void> {
  if (step.settings.probeImage === undefined) return;
  const leaveToChecks = onError([KubernetesError, KubernetesUnreachable], () => undefined);
  const { nextNode = runContext(step.deps.env).update?.nextNode } = step.ctx;
  await Promise.all([startOwn(step).catch(leaveToChecks), startBefore(step, nextNode).catch(leaveToChecks)]);
}

/** The same for the check before the first node of a run, which has no lease yet. */
export function startFirstProbes(step: Step): Promise<void> {
  return startBefore(step, step.node.name, (_step, write) => assertOwnCluster(step).then(write));
}

/** The occasion of the probes that the health gate takes over. Undefined while new settings may still be tried or reverted. */
export async function afterBoot(step: Step): Promise<string | undefined> {
  const [{ progress }, node] = await Promise.all([requireLease(step), readNode(step)]);
  if (progress.undo) return undefined;
  return JSON.stringify([step.ctx.runId, step.inputs.release, node?.status?.nodeInfo?.bootID]);
}

async function startOwn(step: Step): Promise<void> {
  const occasion = await afterBoot(step);
  if (occasion === undefined) return;
  const { namePaths = [] } = (await requireLease(step)).progress;
  await probeInStep(step, { occasion }).start(checkContextOf(step));
  if (testsNames(step)) await new Lookups(step, occasion).start(checkContextOf(step), namePaths);
}

async function startBefore(step: Step, node: string | undefined, fence = fenced): Promise<void> {
  if (node === undefined || !testsNames(step, node)) return;
  const found = await step.session.kubernetes.get<Node>(`/api/v1/nodes/${node}`);
  if (found && holds(found, 'Ready'))
    await new Lookups(step, beforeChange(step), node, fence).start(checkContextOf(step), NAME_PATHS);
}
