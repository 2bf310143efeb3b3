import { writeTo } from '@prox-ops/operations/clients/talosWrites';
import { fenced } from '@prox-ops/operations/lease/rolloutLease';
import { ownMachine } from '@prox-ops/operations/node/ownMachine';
import { Upgrade } from '@prox-ops/operations/methods/inPlace/inPlace';
import { KubernetesUpdate } from '@prox-ops/operations/methods/inPlace/kubernetesInPlace';
import { riskyChanges } from '@prox-ops/operations/methods/settings/differences';
import type { ChangeMethod } from '@prox-ops/operations/procedure/changeNodes';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { forOlderTalos } from '@prox-ops/operations/talosForm/documents';
import { readsNewForm } from '@prox-ops/operations/talosForm/newParts';
import { installerImage } from '../../../config/plan';
import type { Release, Slot } from '../../../config/schema';
import { CONFIGURATION_TYPE } from '../../engine/state/state';
import { stepOf } from '../../../config/planner/differences';
import { whyOf } from '../../show/reasons';
import { appliedConfiguration } from '../../plan/machines/compare';
import { configurationsOf } from '../../plan/machines/render';
import type { PlannedNode } from '../../plan/rollPlan';
import { schematicFor } from '../../engine/state/schematics';
import { clusterPorts } from '../../engine/access/ports';
import { CommandError } from '../../run/exit';
import { splitUrn } from '../../run/urn';
import { stepOptions } from '../node/procedureRun';
import { withKeptKubernetes, keptKubernetes } from './keptKubernetes';
import { withRollback } from './rollback';
import { runningNode, type RunningNode } from '../node/runningNode';
import type { Run } from '../common/run';
import { applyUpdate } from '../common/update';
import { talosRollback } from './wayBack';
import { withRecord, type ChangeToRecord } from './recordInState';
import { partOf, keepsRelease } from '@prox-ops/operations/runtime/contract/nodeChange';
import type { NodeInRun } from '@prox-ops/operations/runtime/contract/runContext';

const UPGRADED: NodeInRun = { change: { action: 'upgrade' } };

export async function talosUpgrade(run: Run, node: PlannedNode): Promise<ChangeMethod> {
  const { stack } = run;
  const { name } = node;
  const running = await runningNode(stack, name);
  const { config, state, planned, inputs } = running;
  const schematic = schematicFor(planned, state);
  if (schematic === undefined)
    throw new CommandError(`${name} cannot be upgraded, because the state has no schematic '${planned.variant}'.`);
  // A new Kubernetes follows as another change.
  const release = {
    ...planned.release,
    schematic,
    ...(keepsRelease(node) && { kubernetes: inputs.release.kubernetes }),
  };
  const image = installerImage(config, schematic, release.talos, planned);
  const kept = keepsRelease(node) ? await keptKubernetes(stack, state, running) : {};
  const render = (): Promise<string> => configurationsOf(stack, config, state)(name, { ...release, ...kept });
  const next = readsNewForm(inputs.release.talos) || !readsNewForm(release.talos) ? '' : await render();
  const configuration = forOlderTalos(next) === next ? undefined : next;
  const upgrade = new Upgrade({ ...inputs, release }, stepOptions(run, name), image, configuration);
  const recorded: ChangeToRecord = {
    what: `Talos ${node.to}`,
    again: proxOps(`roll --strategy in-place --nodes ${name}`),
    inRun: keepsRelease(node) ? withKeptKubernetes(release, kept) : UPGRADED,
  };
  const method = withRecord(upgrade, run, { planned, node, recorded }, async () => {
    const applied = appliedConfiguration(state, name);
    if (applied === undefined || configuration !== undefined) return undefined;
    // Its configuration must name the new installer. Anything more must reach one node first.
    // The state does not show all of that: a machine that another tool has installed may still generate its host name.
    const talos = clusterPorts(stack).talos(inputs.access.talosconfig);
    const [live, wanted] = await Promise.all([talos.machineConfiguration(inputs.node.address), render()]);
    if ([applied, live].some((before) => riskyChanges(before, wanted).length > 0)) return undefined;
    if (planned.keeps?.includes('machineConfigurationInput')) return { release };
    await upgrade.steps.withoutLease('upgrade', (step) =>
      writeTo(ownMachine(step, fenced), 'applyConfiguration', wanted, 'no-reboot'),
    );
    return { release, configuration: wanted };
  });
  return withRollback(method, run, node, (alone, back) =>
    talosRollback(alone, { ...running, joined: back.release }, release, back.withoutApi),
  );
}

/** The state gets the new release only after the kubelet's part. Until then, the next roll resumes the update. */
export async function kubernetesUpdate(run: Run, node: PlannedNode): Promise<ChangeMethod> {
  const { name, kubernetes } = node;
  const part = partOf(node);
  run.log.progress(whyOf(node).join('; '), name);
  const running = await runningNode(run.stack, name);
  const method = kubernetesPart(run, node, running);
  const { planned } = running;
  const what = `Kubernetes ${planned.release.kubernetes}`;
  const recorded = { what, again: proxOps(`roll --nodes ${name}`), inRun: UPGRADED };
  // The state has its new configuration by then.
  if (part === 'kubelet')
    withRecord(method, run, { planned, node, recorded }, async (view) => {
      const schematic = schematicFor(planned, await view.state());
      return schematic === undefined ? undefined : { release: { ...planned.release, schematic } };
    });
  return withRollback(method, run, node, (alone, back) =>
    (back.withoutApi && part === 'control plane') || (kubernetes && stepOf(kubernetes) === 'patch')
      ? kubernetesPart(alone, node, running, back)
      : 'Kubernetes does not support a downgrade to an older minor release in place.',
  );
}

/** @param back for a rollback: the slot to which the node returns. `withoutApi`: see `isWithoutApi`. */
function kubernetesPart(
  run: Run,
  node: PlannedNode,
  { planned, inputs }: RunningNode,
  back?: { slot: Slot; release: Release; withoutApi: boolean },
): KubernetesUpdate {
  const { name, urns } = node;
  const part = partOf(node) ?? 'kubelet';
  const { kubernetes } = back?.release ?? planned.release;
  const inRun = {
    ...(part === 'control plane' && { kubelet: inputs.release.kubernetes }),
    ...(back && { slot: back.slot }),
  };
  const apply = (): Promise<void> =>
    applyUpdate(run, {
      targets: urns.filter((urn) => splitUrn(urn).type === CONFIGURATION_TYPE),
      run: { scope: { onlyNodes: [name] }, nodes: { [name]: inRun } },
      message: `prox-ops roll: Kubernetes of ${name}, ${part}`,
      signal: undefined,
      isBetweenChanges: true,
    });
  const next = { ...inputs, release: { ...inputs.release, kubernetes } };
  return new KubernetesUpdate(next, stepOptions(run, name), { part, apply }, back);
}
