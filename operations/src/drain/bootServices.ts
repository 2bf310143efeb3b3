import { holds, type Pod } from '../clients/kubernetesObjects.js';
import { isServing } from '../clients/podLife.js';
import { readExposed } from '../clients/services.js';
import { judgePod } from '../workloads/podFilters.js';
import {
  hasAnsweringServer,
  bootFindings,
  bootRemedy,
  NEED_WORDS,
  bootNeedsOf,
  ownServers,
  type OwnServer,
} from '../preflight/rules/pods/bootNeeds.js';
import { refusalsAbout, refuseBlockers } from '../runtime/findings/refusal.js';
import { predictDrain } from '../preflight/rules/pods/pods.js';
import { Scene } from '../scheduler/scene.js';
import { readKubernetesState } from '../preflight/snapshot.js';
import { listed } from '../runtime/errors.js';
import type { PollResult } from '../runtime/time/waiting.js';
import { batchOf } from '../step/batch.js';
import { expectWithin, type Step } from '../step/step.js';
import type { BootNeed } from '../runtime/contract/contract.js';
import { ClusterView } from '../cluster/view.js';
import { tryRead } from '../runtime/read.js';
import { effectsOf, isDrained, nextVmOf } from '../runtime/contract/nodeChange.js';

const refusal = refusalsAbout('reachability');

/** Milliseconds. */
const LOOK_EVERY = 5_000;

interface OwnNeed {
  need: BootNeed;
  servers: OwnServer[];
}

/** Before the drain. @throws Refusal if the node's next boot needs a server that cannot run without it. */
export async function refuseUnbootable(step: Step, { view }: { view: ClusterView }): Promise<void> {
  const { settings, node } = step;
  const needs = (await servedByCluster(step, view)).map(({ need }) => need);
  if (needs.length === 0) return;
  const kubernetes = await tryRead(() => readKubernetesState(view, settings));
  if ('trouble' in kubernetes)
    throw refusal('unreachable', {
      object: 'the Kubernetes API',
      message: `The Kubernetes API did not answer (${kubernetes.trouble}).`,
    });
  const state = kubernetes.value;
  const [scene, away] = [new Scene(state), awayWith(step)];
  const drains = away.map((name) => predictDrain(name, scene, settings, state.controllers, away));
  refuseBlockers(bootFindings(node.name, needs, drains, state));
}

/** After the drain, while the old machine can still return: waits for the servers that it has moved. */
export async function waitForBootServices(step: Step): Promise<void> {
  const { node, settings } = step;
  const away = awayWith(step);
  // If the drain of another node of the batch moves the pod, that drain waits for it.
  const runs = (pod: Pod): boolean => {
    const on = pod.spec?.nodeName ?? '';
    return isServing(pod) && (!away.includes(on) || (on !== node.name && judgePod(pod, settings) === 'evict'));
  };
  let missing: BootNeed[] = [];
  const look = async (): Promise<PollResult<void>> => {
    const down = (await servedByCluster(step, ClusterView.of(step))).filter(
      ({ servers }) => !hasAnsweringServer(servers, away, runs),
    );
    missing = down.map(({ need }) => need);
    const texts = down.flatMap(({ need, servers }) =>
      servers.map(({ name }) => `the ${NEED_WORDS[need.what]} ${name} is not Ready on another node`),
    );
    return down.length === 0 ? { done: undefined } : { waiting: listed(texts) };
  };
  await expectWithin(step, {
    timeout: settings.drainTimeout,
    every: LOOK_EVERY,
    look,
    failure: `What ${node.name} needs for its next boot did not run on another node`,
    setting: 'rollout.drainTimeout',
    remedy: () => listed(missing.map((need) => bootRemedy(node.name, need))),
  });
}

/** The needs of the node's next boot that have no server outside the cluster. */
async function servedByCluster({ node, settings, ctx }: Step, view: ClusterView): Promise<OwnNeed[]> {
  const described = nextVmOf(ctx.change)?.machine?.bootNeeds;
  // A direct `pulumi up` must be able to replace a node that is down.
  const own = described && (await view.node(node.name));
  const current = own && holds(own, 'Ready') ? { ...settings, bootNeeds: described } : settings;
  // Only the plan knows whether a machine that keeps its disk needs other images.
  const needs = bootNeedsOf(node.name, current, effectsOf(ctx.change).vm === 'kept').filter(
    ({ hasFallback }) => !hasFallback,
  );
  if (needs.length === 0 || !isDrained(ctx.change)) return [];
  const [nodes, pods, exposed] = await Promise.all([
    view.nodes(),
    view.pods(),
    view.once(readExposed, view.session.kubernetes),
  ]);
  return needs.flatMap((need) => {
    const servers = ownServers(need, { nodes, pods, exposed });
    return servers ? [{ need, servers }] : [];
  });
}

function awayWith(step: Step): string[] {
  return [...new Set([step.node.name, ...batchOf(step)])];
}
