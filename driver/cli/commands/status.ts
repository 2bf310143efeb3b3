import { withOpenNodes } from '@prox-ops/operations/migrations/fields';
import type { RolloutLease } from '@prox-ops/operations/lease/leaseRecord';
import type { ClusterState } from '@prox-ops/operations/node/status';
import type { Schematics } from '@prox-ops/operations/preflight/installed';
import { listed } from '@prox-ops/operations/runtime/errors';
import type { NodePlan } from '../../../config/plan';
import { lastBackup, lastBackupText } from '../../features/backup/lastBackup';
import { ExitCode } from '../../run/exit';
import { readableStack } from '../../engine/project';
import { stackStatus } from '../../plan/stackStatus';
import type { Staleness } from '../../plan/staleness';
import { pauseText, readPause } from '../../rollout/pause';
import { projectFrom, type CommonOptions } from './options';
import { textTable } from '../../show/table';
import { groupedBy } from '../../run/format';

/** `prox-ops status`: shows each node's current and wanted release, and who holds the rollout lease. */
export async function statusCommand(options: CommonOptions): Promise<ExitCode> {
  const project = projectFrom(options);
  const stack = readableStack(project);
  const { nodes, state, installed, stale, stopped } = await stackStatus(stack);
  const backup = await lastBackup(project).read();
  const pause = await readPause(project);
  const notes = [...(pause ? [pauseText(pause)] : []), lastBackupText(backup)];
  const text = () => [statusText(nodes, state, stale, stopped), ...notes].join('\n');
  const json = () => JSON.stringify({ ...statusJson(nodes, state, installed, stale), stopped, backup, pause }, null, 2);
  process.stdout.write(`${options.json === true ? json() : text()}\n`);
  return ExitCode.ok;
}

function statusJson(planned: NodePlan[], state: ClusterState, installed: Schematics, stale: Staleness): object {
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
  return { ...state, nodes, lease: state.lease && withOpenNodes(state.lease) };
}

function currentNode({ name }: NodePlan, state: ClusterState): ClusterState['nodes'][number] | undefined {
  return state.nodes.find((node) => node.name === name);
}

function statusText(planned: NodePlan[], state: ClusterState, stale: Staleness, stopped: string[]): string {
  const rows = planned.map((node) => {
    const current = currentNode(node, state);
    const { name, role, release } = node;
    return [name, role, nodeText(current), current?.talos ?? '', release.talos, current?.kubelet ?? ''];
  });
  const table = textTable(['node', 'role', 'state', 'Talos', 'wanted', 'kubelet'], rows);
  const { faulty } = state;
  const storage =
    faulty === undefined ? [] : [`LINSTOR: ${faulty.length === 0 ? 'nothing faulty' : listed(faulty, 4)}`];
  return [table, ...stopped, ...staleLines(stale), leaseText(state), ...storage].join('\n');
}

/** Lists outdated nodes, then what differs, grouped by difference. */
function staleLines(stale: Staleness): string[] {
  const names = Object.keys(stale);
  if (names.length === 0) return ['All nodes are up to date.'];
  const groups = groupedBy(names, (name) => (stale[name] ?? []).join('; '));
  const details = [...groups].map(([what, of]) => `  ${of.join(', ')}: ${what}`);
  return [`Outdated: ${names.join(', ')}.`, ...details];
}

function nodeText(node: ClusterState['nodes'][number] | undefined): string {
  if (!node) return 'not registered';
  return `${node.ready ? 'Ready' : 'NotReady'}${node.schedulable ? '' : ', cordoned'}`;
}

/** Describes the rollout lease. */
export function leaseText({ lease }: Pick<ClusterState, 'lease'>): string {
  if (!lease || (lease.holder === '' && lease.inProgress.length === 0)) return 'Rollout: none in progress.';
  if (lease.host !== undefined) return hostText(lease.host, lease);
  const who = lease.holder === '' ? 'interrupted' : `held by ${lease.holder} (run ${lease.run})`;
  const out = lease.inProgress.map(({ node, step }) => `; node ${node} is out of service, last step: ${step}`);
  return `Rollout: ${who}${out.join('')}.`;
}

function hostText(host: string, { inProgress }: RolloutLease): string {
  const next = `No rollout starts. Next: npx prox-ops host resume ${host}`;
  if (inProgress.every(({ step }) => step === 'shutdown'))
    return `Host ${host} is drained: ${inProgress.map(({ node }) => node).join(', ')}. ${next}`;
  const nodes = inProgress.map(({ node, step }) => `${node} (last step: ${step})`).join(', ');
  return `Host ${host} is partly drained: ${nodes}. ${next}, or npx prox-ops host drain ${host}`;
}
