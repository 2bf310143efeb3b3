import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { named } from '@prox-ops/operations/runtime/words';
import { awaitingAdoption, keepsAdoptedConfiguration } from '../../config/migrations/adopted';
import { listOf, valueAt } from '../../config/reading/values';
import type { StackConfig } from '../../config/schema';
import { migrateAdoptedVms, releaseInState } from './adoptedVms';
import { openStack, type Project, readableStack } from '../engine/project/project';
import { nestedSecrets } from '../engine/access/stackSecrets';
import { type StackState, VM_TYPE } from '../engine/state/state';
import { SECRETS_TYPE } from '../engine/state/stateEntries';
import { inputsOf } from '../engine/vms/appliedVm';
import { appliedConfiguration } from '../plan/machines/compare';
import { isSetByProxOps } from '@prox-ops/operations/talosForm/valueChanges';
import { configurationsOf } from '../plan/machines/render';
import { warn } from '../../tools/print';
import { Blocked } from '../run/exit';
import { differenceLines } from '../show/differences';
import { type StackFileEdit, writeIfValid } from '../stack/stackFile';
import { keepingLayout } from '../stack/keepLayout';
import { withStackFileLock } from '../stack/stackFileLock';
import { oneLine } from '../plan/machines/shown';
import { endOfHolds, type EndOfHolds } from './endHolds';
import type { Deviation } from '../features/adopt/findings';
import { valuesIn } from '../features/adopt/write';
import { StackView } from '../engine/view';

export interface FinishedAdoption extends EndOfHolds {
  nodes: string[];
}

/** Whether the stack file has nodes with `keep` or `keepConfiguration`. It need not be valid. */
export function hasHolds({ stackFile }: Project): boolean {
  const entries = valueAt(valuesIn(stackFile), ['config', 'prox-ops:adopted', 'nodes']);
  return Object.values(entries ?? {}).some(
    (entry) => valueAt(entry, ['keepConfiguration']) === true || listOf(valueAt(entry, ['keep'])).length > 0,
  );
}

/**
 * Finishes the adoption of a release up to 0.8 with one edit of the stack file, and before that of the state. It changes no machine.
 * @throws Blocked if the state cannot say what a node runs.
 */
export function finishAdoption(project: Project, dryRun: boolean): Promise<FinishedAdoption> {
  return dryRun ? finish(project, true) : withStackFileLock(project.stackFile, () => finish(project, false));
}

async function finish(project: Project, dryRun: boolean): Promise<FinishedAdoption> {
  const stack = readableStack(project);
  const [{ config, state }, plaintexts] = await Promise.all([
    new StackView(stack).configAndState(),
    nestedSecrets(stack),
  ]);
  const nodes = awaitingAdoption(config);
  const unfinished = nodes.filter((name) => state.isUnfinished(name));
  if (unfinished.length > 0)
    throw new Blocked(
      `The adoption cannot be finished, because an earlier run has not finished ${named(unfinished)}. ` +
        `To finish its work: ${proxOps(state.isBuilt() ? 'roll' : 'up')}`,
    );
  // After a teardown, the state still has the secrets.
  if (nodes.length > 0 && !state.resources().some(({ type }) => type === SECRETS_TYPE))
    throw new Blocked(`The state does not have this cluster. If the state is lost: ${proxOps('adopt --overwrite')}`);
  const existing = nodes.filter((name) => state.ofNode(name).length > 0);
  const applied = new Map<string, string>();
  for (const name of existing.filter((one) => keepsAdoptedConfiguration(config, one))) {
    const text = appliedConfiguration(state, name);
    if (text === undefined)
      throw new Blocked(
        `The state does not have the machine configuration of ${name}. To read it from the cluster: ${proxOps('adopt --overwrite')}`,
      );
    applied.set(name, text);
  }
  const render = (edited: StackConfig, name: string): Promise<string> =>
    configurationsOf(stack, edited, state, plaintexts)(name, releaseInState(state, name));
  const end = await endOfHolds({ config, applied, render, encrypted: [...plaintexts.values()] });
  // The lists as they are written, with the names of their files.
  const written = valueAt(valuesIn(project.stackFile), ['config']);
  const lists = end.appended.map(([at, patches]): StackFileEdit => {
    const [section, ...keys] = at;
    return [at, [valueAt(written, [`prox-ops:${section}`, ...keys]) ?? [], patches].flat()];
  });
  if (dryRun) return { ...end, nodes };
  const listed = existing.filter((name) => config.adopted.nodes[name]?.keep.length);
  const migrate = async (): Promise<void> =>
    migrateAdoptedVms(await openStack(project), state, listed, { report: warn });
  // Even a preview rewrites a stack file that lacks `encryptionsalt`.
  if (listed.length > 0) await keepingLayout(project.stackFile, migrate);
  await writeIfValid(project.stackFile, [...end.replaced, ...lists, ...editsOfEntries(config, state)]);
  return { ...end, nodes };
}

/** An entry stays only for the name of a VM, which may have been replaced without a change of this copy of the stack file. */
function editsOfEntries({ adopted, nodes }: StackConfig, state: StackState): StackFileEdit[] {
  const edits = Object.entries(adopted.nodes).map(([name, entry]): StackFileEdit => {
    const { image, keep } = entry;
    const vmName = (keep.length > 0 ? inputsOf(state, name, VM_TYPE)?.['name'] : undefined) ?? entry.vmName ?? name;
    // The owner may still revert the removal of a node.
    const ofRemoved = state.ofNode(name).length > 0 ? entry : undefined;
    return [['adopted', 'nodes', name], name in nodes ? (vmName === name ? undefined : { image, vmName }) : ofRemoved];
  });
  const isEmpty = edits.every(([, entry]) => entry === undefined) && Object.keys(adopted.templates).length === 0;
  return isEmpty ? [[['adopted'], undefined]] : edits;
}

export function pendingDeviations({ pending }: FinishedAdoption): Deviation[] {
  return pending.map(({ node, setting, live = '(none)', next = '(none)' }) => ({
    what: `${node} machine configuration ${setting}`,
    live,
    program: next,
    settle: 'nothing to do: the next rollout changes it',
    message: `The next rollout changes ${setting} of ${node} from ${live} to ${next}.`,
  }));
}

export function finishedText({ stackFile }: Project, finished: FinishedAdoption, dryRun: boolean): string {
  const { nodes, replaced, appended, pending, disruptive } = finished;
  const lines = [
    `${dryRun ? `Without --dry-run, ${stackFile} gets` : `No machine was changed. Commit ${stackFile}, which has got`} these edits:`,
    `  keep and keepConfiguration of ${named(nodes)} are removed`,
    ...replaced.map(([at, value]) => `  ${at.join('.')} is ${oneLine(value)}, because the nodes have no such setting`),
    ...appended.flatMap(([at, patches]) => patches.map((patch) => `  ${at.join('.')} ends with ${oneLine(patch)}`)),
  ];
  const shown = pending.filter(({ setting, live }) => !isSetByProxOps({ name: setting, live }));
  if (shown.length > 0)
    lines.push(
      '',
      'The stack file has these settings, which the nodes get with the next rollout:',
      ...differenceLines(shown),
    );
  const cost =
    disruptive.length === 0
      ? 'The next rollout restarts no node for its machine configuration.'
      : `The next rollout drains or restarts nodes for ${named(disruptive, Infinity)}, unless you revert that in the stack file.`;
  lines.push('', dryRun ? cost : `${cost} To see what it does: ${proxOps('plan')}`);
  return `${lines.join('\n')}\n`;
}
