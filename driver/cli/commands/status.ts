import { omit } from 'es-toolkit/object/omit';
import { haveSameDifference } from '@prox-ops/operations/runtime/findings/difference';
import type { Diagnosed } from '@prox-ops/operations/diagnosis/cause';
import { stopsRollouts } from '@prox-ops/operations/diagnosis/gates';
import type { RolloutLease } from '@prox-ops/operations/lease/leaseRecord';
import type { ClusterState } from '@prox-ops/operations/node/status';
import { publishedCause, publishedDifferences } from '@prox-ops/operations/runtime/findings/published';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { ended, named } from '@prox-ops/operations/runtime/words';
import { type NodePlan, planCluster } from '../../../config/plan';
import { say } from '../../../tools/print';
import { lastBackup, lastBackupText } from '../../features/backup/lastBackup';
import { ExitCode } from '../../run/exit';
import type { Status, SystemSign } from '../../run/results';
import type { ReadableStack } from '../../engine/state/directRead';
import { readableStack } from '../../engine/project/project';
import { isWithoutVm, stackStatus, type StackStatus } from '../../plan/stackStatus';
import { pauseText, readPause } from '../../rollout/guards/pause';
import { stackConfig } from '../../stack/stackFile';
import { readSituation, type SituationFinding, situationText } from '../situation/read';
import { type ExitCodeFlag, exitCodeOfStatus } from '../pending';
import { whyWaiting } from '../../features/automation/waiting';
import { projectFrom, type CommonOptions } from './options';
import { textTable } from '../../show/table';
import { editLines, rollLine, unreadText } from '../../plan/drift/differenceText';
import { hinderedNodes } from '../../plan/drift/inTheWay';
import { causeLines, warningLines } from '../../show/findings';
import { leaseJson } from '../../show/json';
import { StackView } from '../../engine/view';
import { readStackSigns } from '../../plan/drift/signs';
import { repairsOfUnfinished } from '../../plan/drift/compareNow';
import { signLines } from '../../show/signs';
import { keptLines } from '../../plan/heldNodes';
import { unansweredApis } from '@prox-ops/operations/storage/apis';

/** The fields of the JSON that do not come from the comparison. */
type OfCommand = 'backup' | 'pause' | 'situation' | 'causes' | 'signs' | 'waiting';

/** `prox-ops status`: shows the situation of the cluster, and how each node differs from the stack file. */
export async function statusCommand(options: CommonOptions & ExitCodeFlag): Promise<ExitCode> {
  const project = projectFrom(options);
  const stack = readableStack(project);
  const { situation, status, signs } = await readStackStatus(stack);
  const [backup, pause] = [await lastBackup(project).read(), await readPause(project)];
  const shown = situation && { kind: situation.kind, message: situationText(situation) };
  const causes = status?.causes ?? situation?.causes ?? [];
  const config = status && (await stackConfig(stack));
  // Without windows, the advice to run `roll` says it all.
  const waiting = config?.rollout.windows.length ? await whyWaiting(project, config, status?.edits ?? []) : undefined;
  if (options.json === true) {
    const { nodes } = status ?? planCluster(await stackConfig(stack, { runsSops: false }));
    const json = {
      ...statusJson(nodes, status),
      backup,
      pause,
      situation: shown,
      causes: causes.map(publishedCause),
      signs,
      waiting,
    } satisfies Pick<Status, OfCommand>;
    process.stdout.write(`${JSON.stringify(json, null, 2)}\n`);
  } else {
    // Without a cluster that answers, the advice to save a backup could not be followed.
    const notes = [...(pause ? [pauseText(pause)] : []), ...(status || backup ? [lastBackupText(backup)] : [])];
    const lines = status
      ? [statusText(status, situation, waiting, signs), ...notes]
      : [...notes, shown?.message, ...signLines(signs)];
    say(lines.join('\n'));
  }
  if (!status) return ExitCode.error;
  return options.exitCode === true ? exitCodeOfStatus(status, situation) : ExitCode.ok;
}

/** `status` is undefined while the Kubernetes API does not answer. */
export async function readStackStatus(
  stack: ReadableStack,
): Promise<{ situation: SituationFinding | undefined; status: StackStatus | undefined; signs: SystemSign[] }> {
  const view = new StackView(stack);
  const situation = await readSituation(view);
  if (situation?.kind === 'not built' || situation?.kind === 'destroyed')
    return { situation, status: undefined, signs: [] };
  const status = situation && !situation.answers ? undefined : await stackStatus(view);
  const { causes, facts } = status ?? situation ?? {};
  const { signs } = await readStackSigns(view, { causes, facts });
  const repairs = status && situation ? await repairsOfUnfinished(view, status) : [];
  if (!status || !situation || repairs.length === 0) return { situation, status, signs };
  return {
    situation: { ...omit(situation, ['next']), causes: repairs },
    status: { ...status, causes: [...repairs, ...status.causes] },
    signs,
  };
}

/** @param status undefined if the cluster cannot be asked. The nodes are then those of the stack file. */
function statusJson(planned: NodePlan[], status: StackStatus | undefined): object {
  const { state = { nodes: [] }, edits = [], manualChanges = [], unread = [], held = [], sides, facts } = status ?? {};
  const differences = publishedDifferences(edits, manualChanges);
  const nodes = planned.map((node) => {
    const schematic = sides?.get(node.name)?.live.image;
    const differs = differences.filter((one) => one.node === node.name).map(({ text }) => text);
    if (held.includes(node.name)) differs.push('held on a release that is older than the active one');
    return {
      wanted: node.release,
      ...currentNode(node, state),
      name: node.name,
      schematic,
      stale: differs.length > 0,
      differs,
    };
  });
  const lease = state.lease && leaseJson(state.lease);
  return {
    ...state,
    nodes,
    lease,
    stopped: manualChanges.flatMap(({ difference, message, next }) =>
      difference.of === 'power' ? `${message} ${next.text}` : [],
    ),
    differences,
    unread,
    linstorTrouble: unansweredApis(facts?.storageApis).find(({ system }) => system === 'LINSTOR')?.trouble,
  } satisfies Omit<Status, OfCommand>;
}

function currentNode({ name }: NodePlan, state: ClusterState): ClusterState['nodes'][number] | undefined {
  return state.nodes.find((node) => node.name === name);
}

/** @param waiting why the edits have not been applied. */
export function statusText(
  status: StackStatus,
  situation: SituationFinding | undefined,
  waiting?: string,
  signs: SystemSign[] = [],
): string {
  const { nodes, state, causes } = status;
  const rows = nodes.map((node) => {
    const current = currentNode(node, state);
    const { name, role, release } = node;
    if (isWithoutVm(status, node)) return [name, role, 'no VM', '', release.talos, ''];
    return [name, role, nodeText(current), current?.talos ?? '', release.talos, current?.kubelet ?? ''];
  });
  const table = textTable(['node', 'role', 'state', 'Talos', 'wanted', 'kubelet'], rows);
  const { isIdle, blocked, next } = rollAdvice(status, situation);
  const unnamed = status.manualChanges.filter(
    (one) => !one.cause && !causes.some((cause) => haveSameDifference(cause, one)),
  );
  const rollout = situation ? situationText({ ...situation, causes: [] }) : leaseText(state);
  const kept = isIdle ? keptLines(status.kept) : [];
  return [
    table,
    ...causeLines(causes),
    ...signLines(signs),
    ...staleLines(status, situation),
    ...(waiting === undefined ? [] : [waiting]),
    ...(isIdle ? warningLines(status.failedReleases) : []),
    ...(blocked.length > 0 ? [...warningLines(unnamed), ...next] : [...next, ...warningLines(unnamed)]),
    ...kept,
    rollout,
  ].join('\n');
}

interface RollAdvice {
  /** No run has a node out of service, and all nodes can be compared. */
  isIdle: boolean;
  /** The edited nodes that have an obstacle. The advice refers to the findings about them. */
  blocked: string[];
  /** The line that advises `roll`. Empty if nothing waits, or if `roll` would be refused. */
  next: string[];
}

/** Whether `roll` is the next step, for each command that shows the edits. */
export function rollAdvice(status: StackStatus, situation: SituationFinding | undefined): RollAdvice {
  const { state, edits, causes } = status;
  const isIdle = !situation && !state.lease?.holder && !causes.some(hidesNodes);
  const blocked = isIdle ? hinderedNodes(status) : [];
  const next = isIdle && edits.length > 0 && !causes.some(stopsRollouts) ? [rollLine(edits, blocked)] : [];
  return { isIdle, blocked, next };
}

/** With this cause, not all nodes can be compared with the stack file. */
function hidesNodes({ cause: { kind, isDown } }: Diagnosed): boolean {
  return isDown || kind === 'state outdated';
}

/** The edits that wait for a rollout, or that nothing differs. */
function staleLines(status: StackStatus, situation: SituationFinding | undefined): string[] {
  const { manualChanges, unread, state, causes, held } = status;
  const unknown = unread.length > 0 ? [whyUnread(status)] : [];
  const edits = editLines(status.edits).map((line) => `  ${line}`);
  if (edits.length > 0) return [...unknown, 'These nodes differ from the stack file:', ...edits];
  const isUnfinished = Boolean(state.lease?.inProgress.length) && situation?.kind !== 'host drained';
  return isUnfinished || manualChanges.length + unread.length + held.length > 0 || causes.some(hidesNodes)
    ? unknown
    : ['All nodes are up to date.'];
}

function whyUnread({ unread, proxmoxTrouble, causes }: StackStatus): string {
  const isExplained = (name: string): boolean =>
    causes.some(
      ({ cause: { node, layer } }) => node === name || layer === 'proxmox' || (node === undefined && layer === 'talos'),
    );
  if (unread.every(isExplained)) return unreadText(unread);
  if (proxmoxTrouble === undefined) return `${unreadText(unread)} To see why: ${proxOps('verify')}`;
  return `No VM could be compared with the stack file: ${ended(proxmoxTrouble)} To see what to do: ${proxOps('plan')}`;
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
