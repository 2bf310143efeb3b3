import { Refusal } from '@prox-ops/operations/runtime/findings/refusal';
import { changeOf, compareManifests, type ManifestComponent } from '@prox-ops/operations/manifests/compare';
import { objectsOf, updateComponent } from '@prox-ops/operations/manifests/update';
import { ended, withNext } from '@prox-ops/operations/runtime/words';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { clusterAccess } from '../../engine/access/access';
import type { Plan } from '../../plan/rollPlan';
import { kubernetesIn, type RolloutContext } from '../../plan/rolloutContext';
import { waitingFor } from '../../run/activity';
import { messageOf } from '../../run/exit';
import { stackConfig } from '../../stack/stackFile';
import { bestEffort } from '../common/bestEffort';
import { tryReadLease } from '../common/lease';
import type { Stack } from '@pulumi/pulumi/automation';
import type { Session } from '../common/run';
import { clusterPorts } from '../../engine/access/ports';
import { warn } from '../../../tools/print';
import { secrets } from '../../run/secretFilter';

/** None while a node is in progress. */
async function outdatedComponents(stack: Stack): Promise<ManifestComponent[]> {
  const access = await clusterAccess(stack, await stackConfig(stack));
  const { deps, clock } = clusterPorts(stack);
  const components = await waitingFor('Checking kube-proxy, flannel and CoreDNS', async () =>
    compareManifests(await deps.connect(access, clock), access.controlPlanes),
  );
  const outdated = components.filter(({ state }) => state === 'outdated');
  return outdated.length > 0 && (await tryReadLease(stack))?.inProgress.length ? [] : outdated;
}

/** True also if that is not known. */
export async function hasOutdatedComponents(stack: Stack): Promise<boolean> {
  return outdatedComponents(stack).then(
    ({ length }) => length > 0,
    () => true,
  );
}

/** Updates of kube-proxy, flannel and CoreDNS that are due although no node changes. Warns if that is not known. */
export async function plannedComponents(stack: Stack, plan: Plan, context: RolloutContext): Promise<string[]> {
  if (plan.nodes.length > 0 || !kubernetesIn(context)) return [];
  try {
    return (await outdatedComponents(stack)).map(changeOf);
  } catch (error) {
    warn(
      secrets.clean(
        `Warning: kube-proxy, flannel and CoreDNS may be outdated, because they could not be read (${messageOf(error)}).`,
      ),
    );
    return [];
  }
}

/** One after the other. Call when no node is left to change. @returns why it stopped; undefined if it did not. */
export async function updateComponents({ stack, log, signal }: Session): Promise<string | undefined> {
  const outdated: ManifestComponent[] = [];
  const left = withNext('kube-proxy, flannel and CoreDNS may be outdated.', proxOps('roll'), ' ');
  await bestEffort(log, 'cluster', async () => outdated.push(...(await outdatedComponents(stack))), left);
  for (const component of outdated) {
    const config = await stackConfig(stack);
    const access = await clusterAccess(stack, config);
    const { deps, clock } = clusterPorts(stack);
    const { kubernetes } = await deps.connect(access, clock);
    const report = (line: string): void => log.progress(line);
    const waiting = { clock, signal, report, timeout: config.rollout.healthTimeout };
    try {
      signal.throwIfAborted();
      report(`updating ${changeOf(component)}`);
      await updateComponent(component, { ...waiting, kubernetes, objects: objectsOf(access.kubeconfig) });
    } catch (error) {
      const next = (error instanceof Refusal && error.advice) || proxOps('roll');
      return withNext(
        `No node is left to change, but ${component.name} could not be updated. ${ended(messageOf(error))}`,
        next,
      );
    }
  }
  return undefined;
}
