import type { ProxmoxSite } from '@prox-ops/operations/clients/proxmox/inventory';
import { storageOfVolume } from '@prox-ops/operations/clients/proxmox/volumes';
import type { NodeChange } from '@prox-ops/operations/preflight/request';
import { type Finding, findingsAbout } from '@prox-ops/operations/runtime/findings/finding';
import { packagePath } from '@prox-ops/operations/runtime/files/packagePath';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { person } from '@prox-ops/operations/runtime/findings/ways';
import { planCluster } from '../../../config/plan';
import { listOf, mapping } from '../../../config/reading/values';
import { DATA_DISK_TYPE, type StackState } from '../../engine/state/state';
import { lastVm } from '../../engine/vms/appliedVm';
import { firstOn } from '../drift/manualChange';
import type { PlannedNode } from '../rollPlan';
import { recordedNodes } from '../renamedNodes';
import { howToRestoreDisk, newVm } from '@prox-ops/operations/runtime/findings/destructive';
import { isRecordedAsSafe } from '@prox-ops/operations/dataDisk/custody';
import { planKeepsDisk } from '@prox-ops/operations/preflight/rules/storage/plannedFate';
import type { StackAndState } from '../../engine/view';
import { isVmGone } from '@prox-ops/operations/runtime/contract/nodeChange';

const { warning } = findingsAbout('storage');

/**
 * Says what happens to the data disk of a node that is removed, gives it up, or moves to another host. Volumes that would be
 * lost by that have their own blockers.
 */
export function leftDiskFindings(
  nodes: Pick<PlannedNode, 'name' | 'action' | 'vm' | 'dataDisk'>[],
  { config, state }: StackAndState,
  storages: ProxmoxSite['storages'],
): Finding[] {
  const owners = recordedNodes(state).filter(({ name }) =>
    state.ofNode(name).some(({ type }) => type === DATA_DISK_TYPE),
  );
  const planned = planCluster(config).nodes;
  return owners.flatMap(({ name, host }): Finding[] => {
    const left = (message: string, instead = ''): Finding[] => {
      const next = person(
        `${instead}When you no longer need that disk, this shows how to delete it: ${proxOps('orphans')}`,
      );
      return [warning('data-disk-left', { node: name, object: 'data disk', message, next })];
    };
    const own = nodes.find((node) => node.name === name);
    if (own && isVmGone(own) && !storages.some((storage) => storage.host === host))
      return planKeepsDisk(own) || own.action === 'remove' ? [] : [emptyDisk(name, host)];
    // Its VM has taken the disk that it owned with it.
    if (own && isVmGone(own) && state.custodyOf(name) === 'ownedByVm') return [];
    const actions = nodes.filter((node) => node.name === name).map(({ action }) => action);
    if (actions.includes('remove'))
      return left(`The data disk of ${name} is not deleted with the node. It stays on ${host}, and no VM uses it.`);
    const next = actions.includes('replace') && planned.find((node) => node.name === name);
    if (!next) return [];
    if (next.dataDisks.length === 0)
      return left(`The next VM of ${name} has no data disk. Its current one stays on ${host}, and no VM uses it.`);
    if (next.host === host) return [];
    // A disk that was moved is not on the storage that the stack file names.
    const recorded = Object.values(state.dataVolumes(name)).map(storageOfVolume);
    const used = recorded.length > 0 ? recorded : furtherStorages(state, name);
    // Proxmox does not list a disabled storage. That has its own blocker.
    const local = used.find((storage) => storages.some((one) => one.name === storage && !one.shared));
    if (!local) return [];
    return left(
      `${name} gets an empty data disk on ${next.host}, because the hosts do not share the storage ${local}. ` +
        `Its current one stays on ${host}.`,
      takingAlong(),
    );
  });
}

/** The storages of the disks besides its system disk, as the node's VM had them at the last update. */
export function furtherStorages(state: StackState, node: string): string[] {
  const [, ...disks] = listOf(lastVm(state, node)['disks']);
  return disks.map((disk) => String(mapping(disk)['datastoreId']));
}

/** A replacement on another host counts on no data disk, so a last copy blocks it even on shared storage. */
export function withWayToOtherHost(
  findings: Finding[],
  changes: NodeChange[],
  state: StackState,
  site: ProxmoxSite | undefined,
): Finding[] {
  const owners = recordedNodes(state).filter(isRecordedAsSafe);
  return findings.map((one) => {
    const { host, vm = {} } = changes.find(({ name }) => name === one.node) ?? {};
    const from = site?.hosts.find(({ name }) => name === vm.host)?.name;
    const owner = owners.find(({ name }) => name === one.node);
    if (one.code !== 'last-copy' || !owner || from === undefined || (host ?? from) === from) return one;
    if (!isVmGone({ vm })) return { ...one, next: person(takingAlong() + (one.next?.text ?? '')) };
    const undo = firstOn(owner.name, from, 'give the node a VM with that disk', (lead) =>
      newVm(lead, [{ node: owner.name, is: 'vm gone' }]),
    );
    const message = `${owner.name} cannot get its new VM on ${host}, because its data disk on ${from} has the last copy of a volume.`;
    const next = person(`${undo.text}\nThe rest applies only if that disk is lost.\n${one.next?.text ?? ''}`);
    return { ...one, message, next, ways: { undo } };
  });
}

function takingAlong(): string {
  return `To take the data disk along, migrate the VM instead: ${packagePath('docs/storage.md#take-a-data-disk-to-another-host')}\n`;
}

function emptyDisk(node: string, host: string): Finding {
  const message = `${node} gets an empty data disk, because its own was lost with the host ${host}.`;
  return warning('data-disk-gone', {
    node,
    object: 'data disk',
    message,
    next: person(howToRestoreDisk({ node, is: 'data disk gone' })),
  });
}
