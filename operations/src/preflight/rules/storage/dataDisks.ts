import { machines } from '../../../clients/proxmox/guests.js';
import { ProxmoxError } from '../../../clients/proxmox/request.js';
import { handOverProblem } from '../../../dataDisk/handOver.js';
import type { Api, DiskUser } from '../../../dataDisk/holder.js';
import { checkSaving } from '../../../dataDisk/ownedDisk.js';
import { refusalsAbout, Refusal } from '../../../runtime/findings/refusal.js';
import { aboutNode } from '../../../runtime/findings/subject.js';
import { type Finding, findingsAbout } from '../../../runtime/findings/finding.js';
import { capitalized, ended } from '../../../runtime/words.js';
import { deletesVm, isVmGone } from '../../../runtime/contract/nodeChange.js';
import { type NodeChange, wantedVmOf } from '../../request.js';
import { planKeepsDisk } from './plannedFate.js';

const refusal = refusalsAbout('storage');

const { blocker } = findingsAbout('storage');

/** Data disks that would not outlive their VM. The first step of each node asks again. */
export async function dataDiskFindings(api: Api, cluster: string, changes: NodeChange[]): Promise<Finding[]> {
  const found = changes.map(async (change): Promise<Finding[]> => {
    const { name: node, vmId } = change;
    const user = { cluster, node, vmId, host: await hostOf(api, change), slots: wantedVmOf(change)?.dataSlots };
    const problem = await findProblem(api, user, change).catch((error: unknown) => unreadDisk(api, user, error));
    if (!problem) return [];
    const { message, advice = '', findings } = problem;
    // A script may remove snapshots. Any other problem needs a person.
    const removal = findings.find(({ code }) => code === 'vm-has-snapshots')?.next;
    const way = { ...removal, text: capitalized(removal?.text ?? advice) };
    return [blocker('data-disk-not-transferable', { node, object: 'data disk', message, next: way })];
  });
  return (await Promise.all(found)).flat();
}

/** The host of the node's VM. In the middle of a removal, only Proxmox still knows it. */
async function hostOf(api: Api, { vmId, vm, host }: NodeChange): Promise<string> {
  const listed = async (): Promise<string | undefined> =>
    (await machines(api).catch(ignoreProxmoxError))?.find(({ vmid }) => vmid === vmId)?.node;
  return vm.host ?? host ?? (await listed()) ?? '';
}

async function findProblem(api: Api, user: DiskUser, change: NodeChange): Promise<Refusal | undefined> {
  if (!deletesVm(change)) return undefined;
  if (planKeepsDisk(change)) return handOverProblem(api, user);
  if (!change.dataDisk || isVmGone(change)) return undefined;
  try {
    await checkSaving(api, user);
    return undefined;
  } catch (error) {
    if (error instanceof Refusal) return error;
    throw error;
  }
}

/** What cannot be read now would stop the run at this node. A VM that is gone, and a token that may only read, are no such case. */
async function unreadDisk(api: Api, { node, vmId }: DiskUser, error: unknown): Promise<Refusal | undefined> {
  if (!(error instanceof ProxmoxError)) throw error;
  const rows = await machines(api).catch(ignoreProxmoxError);
  if (error.status === 403 || rows?.every(({ vmid }) => vmid !== vmId)) return undefined;
  return refusal('vm-storage-unavailable', {
    ...aboutNode(node),
    message: `${node} keeps its VM, because Proxmox does not show whether its data disk would outlive that: ${ended(error.message)}`,
    remedy: { fix: 'bring that host or storage back' },
  });
}

/** A VM or host that does not answer has its own finding. */
export function ignoreProxmoxError(error: unknown): undefined {
  if (!(error instanceof ProxmoxError)) throw error;
}
