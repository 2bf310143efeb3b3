import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { named } from '@prox-ops/operations/runtime/words';
import { keepsAdoptedConfiguration } from '../../../config/migrations/adopted';
import { valueAt } from '../../../config/reading/values';
import type { StackConfig } from '../../../config/schema';
import { editsOfEntries, releaseInState, withoutHold } from '../../engine/migrations/adoptedVms';
import { type Project, readableStack } from '../../engine/project/project';
import { nestedSecrets } from '../../engine/access/stackSecrets';
import { readState } from '../../engine/state/state';
import { appliedConfiguration } from '../../plan/machines/compare';
import { isSetByProxOps } from '../../plan/machines/configuration';
import { configurationsOf } from '../../plan/machines/render';
import { Blocked } from '../../run/exit';
import { differenceLines } from '../../show/differences';
import { type StackFileEdit, stackConfig, writeIfValid } from '../../stack/stackFile';
import { withStackFileLock } from '../../stack/stackFileLock';
import { oneLine } from '../../plan/machines/shown';
import { endOfHolds, type EndOfHolds } from './endHolds';
import type { Deviation } from './findings';
import { valuesIn } from './write';

export interface FinishedAdoption extends EndOfHolds {
  nodes: string[];
}

/** Whether the stack file has nodes with `keepConfiguration`. It need not be valid. */
export function hasHolds({ stackFile }: Project): boolean {
  const entries = valueAt(valuesIn(stackFile), ['config', 'prox-ops:adopted', 'nodes']);
  return Object.values(entries ?? {}).some((entry) => valueAt(entry, ['keepConfiguration']) === true);
}

/**
 * Finishes the adoption of a release up to 0.8 with one edit of the stack file. It only reads the state, and asks no machine.
 * @throws Blocked if the state cannot say what a node runs.
 */
export function finishAdoption(project: Project, dryRun: boolean): Promise<FinishedAdoption> {
  return dryRun ? finish(project, true) : withStackFileLock(project.stackFile, () => finish(project, false));
}

async function finish(project: Project, dryRun: boolean): Promise<FinishedAdoption> {
  const stack = readableStack(project);
  const [config, state, plaintexts] = await Promise.all([stackConfig(stack), readState(stack), nestedSecrets(stack)]);
  const entries = Object.entries(config.adopted.nodes).filter(([, { keepConfiguration }]) => keepConfiguration);
  const nodes = entries.map(([name]) => name);
  const applied = new Map<string, string>();
  for (const name of nodes.filter((one) => keepsAdoptedConfiguration(config, one))) {
    const text = appliedConfiguration(state, name);
    if (text === undefined || state.halfReplacedNodes().includes(name))
      throw new Blocked(
        `The state does not have the machine configuration of ${name}. ` +
          `If a rollout was interrupted: ${proxOps('roll')}\nIf the state is lost: ${proxOps('adopt --overwrite')}`,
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
  const holds = editsOfEntries(config, new Map(entries.map(([name, entry]) => [name, withoutHold(entry)])));
  if (!dryRun) await writeIfValid(project.stackFile, [...end.replaced, ...lists, ...holds]);
  return { ...end, nodes };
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
    `  keepConfiguration of ${named(nodes)} is removed`,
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
