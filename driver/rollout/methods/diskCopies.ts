import { outwaitVmLock } from '@prox-ops/operations/clients/proxmox/locks';
import { hasRoomForCopy, makeCopy } from '@prox-ops/operations/vm/diskCopy';
import { isUnreachable } from '@prox-ops/operations/cluster/unreachableNodes';
import { valueOf } from '@prox-ops/operations/runtime/read';
import { ended } from '@prox-ops/operations/runtime/words';
import { planCluster, type NodePlan } from '../../../config/plan';
import { nextVmOf } from '../../../config/machines/vmHardware';
import { clusterPorts } from '../../engine/access/ports';
import { recordDiskCopies } from '../../engine/repairs/diskCopies';
import { VM_TYPE } from '../../engine/state/state';
import type { PlannedNode } from '../../plan/rollPlan';
import { messageOf } from '../../run/exit';
import { bestEffort } from '../common/bestEffort';
import { type Run, type Session, withBatch } from '../common/run';
import { proxmoxOf } from '../../engine/access/clients';
import { StackView } from '../../engine/view';
import { placeOf } from '../../../config/nodes/placement';
import type { StackConfig } from '../../../config/schema';
import { siteIn, type RolloutContext } from '../../plan/rolloutContext';
import { isVmGone } from '@prox-ops/operations/runtime/contract/nodeChange';

/**
 * Copies the templates of a batch while its nodes still serve, and cleans up after `change`. A node without such a copy
 * gets a full clone while it is away.
 */
export async function withDiskCopies<T>(run: Run, nodes: PlannedNode[], change: (run: Run) => Promise<T>): Promise<T> {
  const { stack, log, clones } = run;
  const candidates = nodes.filter(
    (node) => node.action === 'replace' && !isVmGone(node) && clones.copyable.includes(node.name),
  );
  const view = new StackView(stack);
  const begun: string[] = [];
  const copied: string[] = [];
  for (const { name } of candidates)
    try {
      if (!run.signal.aborted && (await copyFor(run, view, name, () => begun.push(name)))) copied.push(name);
    } catch (error) {
      log.progress(`its next system disk is copied after the drain. ${ended(messageOf(error))}`, name);
    }
  try {
    return await change(withBatch(run, { copied }));
  } finally {
    const record = (): Promise<void> => recordDiskCopies(stack, { report: log.reconciled });
    if (begun.length > 0) await bestEffort(log, 'Proxmox', record, 'The next run deletes the VM with the copied disk.');
  }
}

async function copyFor(
  { stack, log, signal }: Session,
  view: StackView,
  name: string,
  begin: () => void,
): Promise<boolean> {
  const { config, state } = await view.configAndState();
  const planned = planCluster(config).nodes.find((node) => node.name === name);
  const vm = state.ofNode(name).find(({ type }) => type === VM_TYPE);
  // Only the id in the state leads to a copy that a killed run has left. A node that is away already would gain nothing.
  if (!planned || vm?.inputs.vmId !== planned.vmId || state.halfReplacedNodes().includes(name)) return false;
  const proxmox = await proxmoxOf(stack, config);
  const { writer } = proxmox;
  const next = nextVmOf(planned);
  if (!(await hasRoomForCopy(writer, next))) return false;
  // `makeCopy` waits too, but silently, and Ctrl-C would not end that.
  const report = (line: string): void => log.progress(line, name);
  await outwaitVmLock(proxmox, next.templateVmId, { clock: clusterPorts(stack).clock, signal, report });
  log.progress('copying its next system disk, while it still serves', name);
  begin();
  await makeCopy(writer, next);
  return true;
}

/**
 * Names of the nodes whose next VM can be a linked clone, so that no disk is copied while they are out of service. That
 * needs LVM-thin: on other storages, Proxmox refuses to delete a template while it has linked clones, and a node that is
 * upgraded in place outlives its template.
 */
export function linkableNodes(config: StackConfig, snapshot: RolloutContext['snapshot']): string[] {
  return nodesOn(['lvmthin'], config, snapshot).map(({ name }) => name);
}

/** Names of the nodes whose next VM can be a linked clone for a moment, and then take a disk that was copied earlier. */
export function copyableNodes(config: StackConfig, snapshot: RolloutContext['snapshot']): string[] {
  // An adopted template may have further disks, which would stay linked.
  const adopted = planCluster(config).templates.flatMap(({ key, found }) => (found ? key : []));
  const nodes = nodesOn(['rbd', 'zfspool'], config, snapshot);
  // The pods of a dead node would wait for the copy.
  const dead = ('unbuilt' in snapshot ? [] : (valueOf(snapshot.kubernetes)?.nodes ?? [])).filter(isUnreachable);
  const names = nodes.filter(({ template }) => !adopted.includes(template)).map(({ name }) => name);
  return names.filter((name) => !dead.some(({ metadata }) => metadata.name === name));
}

/** The nodes that share a storage of these kinds with their template. */
function nodesOn(kinds: string[], config: StackConfig, snapshot: RolloutContext['snapshot']): NodePlan[] {
  const storages = siteIn({ snapshot })?.storages ?? [];
  return planCluster(config).nodes.filter(
    ({ host, storage }) =>
      storage === placeOf(config, { host }, 'storage') &&
      storages.some((one) => one.host === host && one.name === storage && kinds.includes(one.kind)),
  );
}
