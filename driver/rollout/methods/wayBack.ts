import { isOlderEtcd } from '@prox-ops/operations/cluster/etcdVersions';
import { readEtcd } from '@prox-ops/operations/cluster/etcdView';
import { UpgradeRollback } from '@prox-ops/operations/methods/inPlace/inPlace';
import type { ReleaseTarget } from '@prox-ops/operations/runtime/contract/contract';
import { Refusal } from '@prox-ops/operations/runtime/findings/refusal';
import { readsNewForm } from '@prox-ops/operations/talosForm/newParts';
import type { Stack } from '@pulumi/pulumi/automation';
import type { RunContext } from '@prox-ops/operations/runtime/contract/runContext';
import { etcdOf } from '../../../config/releases/etcd';
import { installerImage } from '../../../config/plan';
import { clusterAccess } from '../../engine/access/access';
import { etcdPathFindings } from '../../plan/rules/etcdPath';
import { stackConfig } from '../../stack/stackFile';
import { clusterPorts } from '../../engine/access/ports';
import { stepOptions } from '../node/procedureRun';
import type { RunningNode } from '../node/runningNode';
import { basisOf, readDigests, type Run } from '../common/run';
import { contextOf } from '../common/update';
import { type RunningRelease, type SlotChoice, slotFor } from '../../../config/releases/slots';
import { ConfigError } from '../../../config/problem';
import { inRun } from '../../../config/run/overrides';
import type { StackConfig } from '../../../config/schema';
import { planRoll } from '../../plan/rollPlan';
import { neededBy, prepareFor, removeBegunTemplates } from '../common/prepare';
import { StackView } from '../../engine/view';

/**
 * Why etcd keeps a node from going back to a Talos release; undefined if it does not. Asks the cluster only if a release
 * slot has a newer etcd.
 * @param action `roll back`: it gets a new VM. `finish`: its old VM returns to service.
 */
export async function noWayBack(
  stack: Stack,
  name: string,
  talos: string,
  action: 'roll back' | 'finish',
): Promise<string | undefined> {
  const config = await stackConfig(stack);
  const own = etcdOf(config, name, talos);
  const { a, b } = config.releases;
  if (![a, b].some((release) => release && isOlderEtcd(own, etcdOf(config, name, release.talos)))) return undefined;
  const { talosconfig, controlPlanes } = await clusterAccess(stack, config);
  try {
    const view = await readEtcd(clusterPorts(stack).talos(talosconfig), controlPlanes);
    const blocker = etcdPathFindings(view, config, [{ name, action, to: talos }]).find(
      ({ severity }) => severity === 'blocker',
    );
    return blocker?.message;
  } catch (error) {
    if (!(error instanceof Refusal)) throw error;
    // The only control plane is restored from a snapshot of its old etcd. With several, the version may have risen.
    return action === 'roll back' && controlPlanes.length > 1
      ? `The version of etcd is not known. ${error.reason}`
      : undefined;
  }
}

/** Installs the release that the state still has for the node. @param release the one that it was upgraded to. */
export function talosRollback(
  run: Run,
  running: RunningNode,
  release: ReleaseTarget,
  withoutApi = false,
): UpgradeRollback {
  const { config, inputs, joined = inputs.release } = running;
  const { name } = inputs.node;
  const [etcd, newer] = [joined, release].map(({ talos }) => etcdOf(config, name, talos));
  // The same release is installed over an interrupted one, which may have been older.
  const mayLackParts = !readsNewForm(release.talos) || release.talos === joined.talos;
  const previous = {
    image: installerImage(config, joined.schematic, joined.talos, running.planned),
    release: joined,
    ...(mayLackParts && { configuration: running.applied }),
    ...(etcd !== undefined && isOlderEtcd(etcd, newer) && { etcd }),
  };
  return new UpgradeRollback({ ...inputs, release }, stepOptions(run, name), previous, withoutApi);
}

/** How the stack file gives a node the release that it ran before. */
export interface WayBack extends SlotChoice {
  release: RunningRelease;
  /** The stack file as it is afterwards, and the context that shows it to a preview. */
  config: StackConfig;
  run: RunContext;
}

/** @returns why the stack file cannot give the node this release, as the end of a sentence. */
export function wayBackTo(config: StackConfig, node: string, release: RunningRelease): WayBack | string {
  const choice = slotFor(config, node, release);
  if (typeof choice === 'string') return choice;
  const { slot, write } = choice;
  const run = { nodes: { [node]: { slot } }, ...(write && { instead: { releases: { [slot]: write } } }) };
  try {
    return { ...choice, release, run, config: inRun(config, run) };
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error;
    // A slot that the file has already is checked when the rollback keeps the node on it.
    if (!write) return { ...choice, release, run, config };
    return `the stack file cannot have Talos ${release.talos} with Kubernetes ${release.kubernetes} next to its active release`;
  }
}

/** Builds the template that the node's rollback needs, if that is missing. @throws CommandError. */
export async function prepareTemplate(run: Run, name: string): Promise<void> {
  const view = new StackView(run.stack);
  const digests = readDigests(run.stack);
  const plan = await planRoll(view, { ...contextOf(run), preview: { acceptUsedIds: true } });
  const nodes = plan.nodes.filter((node) => node.name === name);
  const prepare = neededBy(await view.config(), plan.prepare, nodes);
  await removeBegunTemplates(run, prepare);
  await prepareFor({ ...run, basis: basisOf(digests, plan.changes, 'unchecked') }, { prepare, nodes: [] }, 'rollback');
}
