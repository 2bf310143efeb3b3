import { isOlderEtcd, type InPlaceChange, type ReleaseTarget } from '@prox-ops/operations';
import { etcdOf } from '../../config/etcd';
import { installerImage, type NodePlan } from '../../config/plan';
import { UpdateError } from '../engine/engine';
import { CommandError } from '../run/exit';
import { runningNode, type RunningNode } from './runningNode';
import { InPlaceUpdate } from './inPlaceUpdate';
import { readLease } from './lease';
import type { PlannedNode } from '../plan/plan';
import { policyPacksFor } from './policyChecks';
import { previousSlot } from './rollback';
import { applyUpdate, type ReplacementOptions } from './update';
import type { Outcome } from '../run/runLog';
import { setNodeSlot, stackFileOf } from '../stack/stackFile';
import { wantedSchematics } from '../plan/staleness';
import { readState, StackState, VM_TYPE } from '../engine/state';
import { changeState } from '../engine/stateChange';
import type { NodeResult } from './phaseTracker';

/** Upgrades Talos on one node without replacing its VM, and records the new release in the state. */
export async function upgradeNode(options: ReplacementOptions, node: PlannedNode): Promise<NodeResult> {
  const running = await runningNode(options.stack, node.name);
  const wanted = await wantedRelease(options, running);
  if (!(await isUpgraded(options, running, wanted))) {
    const inputs = { ...running.inputs, release: wanted };
    const update = new InPlaceUpdate(options, node.name);
    const { outcome, message } = await update.changeMachine(inputs, changeTo(running, wanted));
    if (outcome === 'rolled back') await keepPreviousRelease(options, running);
    if (outcome !== 'changed') return { outcome, message };
  }
  const { planned } = running;
  const what = `runs Talos ${planned.release.talos}`;
  return recordInState(options, planned, node, { what, outcome: 'upgraded', again: `prox-ops upgrade ${node.name}` });
}

/** The image factory chose the schematic's id. The state has it since the run prepared its templates. */
async function wantedRelease({ stack }: ReplacementOptions, { planned }: RunningNode): Promise<ReleaseTarget> {
  const schematic = wantedSchematics(await readState(stack))[planned.variant];
  if (schematic === undefined)
    throw new CommandError(`Expected the schematic '${planned.variant}' in the stack's state, found none.`);
  return { ...planned.release, schematic };
}

function changeTo({ config, inputs }: RunningNode, wanted: ReleaseTarget): InPlaceChange {
  const { release: now } = inputs;
  const image = (release: ReleaseTarget) => installerImage(config, release.schematic, release.talos);
  const [etcd, next] = [now, wanted].map(({ talos }) => etcdOf(config, inputs.node.name, talos));
  const older = etcd !== undefined && isOlderEtcd(etcd, next) && { etcd };
  return { kind: 'upgrade', image: image(wanted), previous: { image: image(now), release: now, ...older } };
}

/** True when a killed run upgraded the machine and returned it to service, but did not record that in the state. */
async function isUpgraded(
  { stack }: ReplacementOptions,
  { inputs }: RunningNode,
  wanted: ReleaseTarget,
): Promise<boolean> {
  const { release: now, node } = inputs;
  if (now.talos !== wanted.talos || now.schematic !== wanted.schematic) return false;
  return !(await readLease(stack))?.inProgress.some((other) => other.node === node.name);
}

/** Sets the previous release for this node in the stack file, so that no later run upgrades it again. */
async function keepPreviousRelease({ stack }: ReplacementOptions, { config, inputs }: RunningNode): Promise<void> {
  const slot = previousSlot(config, inputs.node.name, inputs.release.talos);
  if (slot !== undefined) await setNodeSlot(stackFileOf(stack), inputs.node.name, slot);
}

/**
 * Makes the state describe the machine as it is after an in-place change: as a clone of the new release's template,
 * with the new description and machine configuration. Otherwise the next update would replace its VM. When the run is
 * killed before this, the next roll finds the node upgraded, and only records it.
 */
export async function recordInState(
  options: ReplacementOptions,
  planned: NodePlan,
  node: PlannedNode,
  { what, outcome, again }: { what: string; outcome: Outcome; again: string },
): Promise<NodeResult> {
  const { stack, log } = options;
  const { name, urns } = node;
  const report = (message: string) => log.progress(message, name);
  report(`${what}: recording that in the state`);
  try {
    await changeState(stack, { report }, (exported) => {
      const state = new StackState(exported);
      const vm = state.ofNode(name).find(({ type }) => type === VM_TYPE);
      if (vm) state.markCloneOf(vm.urn, planned.templateVmId);
      return state.withoutPending();
    });
    await applyUpdate(options, {
      targets: urns,
      run: { upgradedInPlace: [name] },
      message: `prox-ops: ${name} ${what}`,
      signal: undefined,
      policyPacks: policyPacksFor(options, [node]),
    });
    return { outcome };
  } catch (error) {
    if (!(error instanceof UpdateError)) throw error;
    const next = `${name} ${what} and is in service, but the state does not have that yet. Fix the error, then: ${again}`;
    return { outcome: 'unfinished', message: `${error.message}\n${next}` };
  }
}
