import { withOpenNodes } from '@prox-ops/operations/migrations/fields';
import type { RolloutLease } from '@prox-ops/operations/lease/leaseRecord';
import type { ClusterState } from '@prox-ops/operations/node/status';
import { listed } from '@prox-ops/operations/runtime/errors';
import { proxOps } from '@prox-ops/operations/runtime/remedy';
import { ended, named } from '@prox-ops/operations/runtime/words';
import { type NodePlan, planCluster } from '../../../config/plan';
import { say } from '../../../tools/print';
import { lastBackup, lastBackupText } from '../../features/backup/lastBackup';
import { ExitCode } from '../../run/exit';
import type { ReadableStack } from '../../engine/directRead';
import { readableStack } from '../../engine/project';
import { stackStatus, type StackStatus } from '../../plan/stackStatus';
import { pauseText, readPause } from '../../rollout/guards/pause';
import { keptLines } from '../../rollout/common/outcome';
import { stackConfig } from '../../stack/stackFile';
import { readSituation, type Situation, situationText } from '../situation/read';
import { projectFrom, type CommonOptions } from './options';
import { textTable } from '../../show/table';
import { groupedBy } from '../../run/format';

/** `prox-ops status`: shows the situation of the cluster, and each node's current and wanted release. */
export async function statusCommand(options: CommonOptions): Promise<ExitCode> {
  const project = projectFrom(options);
  const stack = readableStack(project);
  const situation = await readSituation(stack);
  const status = situation && !situation.answers ? undefined : await stackStatus(stack);
  const [backup, pause] = [await lastBackup(project).read(), await readPause(project)];
  const shown = situation && { kind: situation.kind, message: situationText(situation) };
  if (options.json === true) {
    const json = { ...statusJson(status ?? (await withoutAnswer(stack))), backup, pause, situation: shown };
    process.stdout.write(`${JSON.stringify(json, null, 2)}\n`);
  } else {
    // Without a cluster that answers, the advice to save a backup could not be followed.
    const notes = [...(pause ? [pauseText(pause)] : []), ...(status || backup ? [lastBackupText(backup)] : [])];
    const lines = status ? [statusText(status, situation), ...notes] : [...notes, shown?.message];
    say(lines.join('\n'));
  }
  return status ? ExitCode.ok : ExitCode.error;
}

/** The nodes of the stack file, for a cluster that cannot be asked. */
async function withoutAnswer(stack: ReadableStack): Promise<StackStatus> {
  const { nodes } = planCluster(await stackConfig(stack, { runsSops: false }));
  return { nodes, state: { nodes: [] }, installed: {}, stale: {}, stopped: [] };
}

function statusJson({ nodes: planned, state, installed, stale, stopped, linstorTrouble }: StackStatus): object {
  const nodes = planned.map((node) => {
    const schematic = installed[node.name];
    const differs = stale[node.name] ?? [];
    return {
      wanted: node.release,
      ...currentNode(node, state),
      name: node.name,
      schematic,
      stale: differs.length > 0,
      differs,
    };
  });
  return { ...state, nodes, lease: state.lease && withOpenNodes(state.lease), stopped, linstorTrouble };
}

function currentNode({ name }: NodePlan, state: ClusterState): ClusterState['nodes'][number] | undefined {
  return state.nodes.find((node) => node.name === name);
}

export function statusText(status: StackStatus, situation: Situation | undefined): string {
  const { nodes, state, stale, stopped } = status;
  const rows = nodes.map((node) => {
    const current = currentNode(node, state);
    const { name, role, release } = node;
    return [name, role, nodeText(current), current?.talos ?? '', release.talos, current?.kubelet ?? ''];
  });
  const table = textTable(['node', 'role', 'state', 'Talos', 'wanted', 'kubelet'], rows);
  const isIdle = !situation && !state.lease?.holder && stopped.length === 0;
  const next = isIdle && Object.keys(stale).length > 0 ? [`To update them: ${proxOps('roll')}`] : [];
  const rollout = situation ? situationText(situation) : leaseText(state);
  const kept = isIdle ? keptLines(status.kept) : [];
  return [table, ...stopped, ...staleLines(status, situation), ...next, ...kept, rollout, ...storageLines(status)].join(
    '\n',
  );
}

/** Lists outdated nodes, then what differs, grouped by difference. */
function staleLines({ stale, installed, state }: StackStatus, situation: Situation | undefined): string[] {
  const names = Object.keys(stale);
  const isOut = (name: string): boolean => state.lease?.inProgress.some(({ node }) => node === name) === true;
  const silent = Object.entries(installed).flatMap(([name, image]) =>
    'trouble' in image && !image.hasNone && !isOut(name) ? name : [],
  );
  const unknown = `The image of ${named(silent)} could not be read from Talos. To see why: ${proxOps('verify')}`;
  if (names.length === 0 && silent.length > 0) return [unknown];
  const isUnfinished = Boolean(state.lease?.inProgress.length) && situation?.kind !== 'host drained';
  if (names.length === 0) return isUnfinished ? [] : ['All nodes are up to date.'];
  const groups = groupedBy(names, (name) => (stale[name] ?? []).join('; '));
  const lines = [...groups].map(([what, of]) => `  ${of.join(', ')}: ${what}`);
  return [...(silent.length > 0 ? [unknown] : []), 'These nodes differ from the stack file:', ...lines];
}

function storageLines({ state: { faulty }, linstorTrouble }: StackStatus): string[] {
  if (linstorTrouble !== undefined) return [`The controller of LINSTOR does not answer: ${ended(linstorTrouble)}`];
  if (faulty === undefined) return [];
  return [faulty.length === 0 ? 'LINSTOR reports no fault.' : `LINSTOR reports faults: ${ended(listed(faulty, 4))}`];
}

function nodeText(node: ClusterState['nodes'][number] | undefined): string {
  if (!node) return 'not registered';
  return `${node.ready ? 'Ready' : 'NotReady'}${node.schedulable ? '' : ', cordoned'}`;
}

/** Says who holds the rollout lease, and which nodes it has out of service. */
export function leaseText({ lease }: { lease?: RolloutLease | undefined }): string {
  if (!lease || (lease.holder === '' && lease.inProgress.length === 0)) return 'No rollout is in progress.';
  const who =
    lease.holder === '' ? 'A rollout was interrupted.' : `${lease.holder} holds the rollout lease (run ${lease.run}).`;
  const out = lease.inProgress.map(({ node, step }) => `${node} (last step: ${step})`);
  return out.length === 0 ? who : `${who} ${named(out)} ${out.length === 1 ? 'is' : 'are'} out of service.`;
}
