import { SimulatedStack } from '../../engine/stack';
import { product, viewOf } from '../../product';
import type { ProxmoxHistory } from '../proxmoxHistory';

const { gatherProxmox } = product('build/driver/features/orphans/gather');
const { judgeLeftovers } = product('build/driver/features/orphans/judge');
const { ownOf } = product('build/driver/features/orphans/own');

/** Checks what `orphans` would delete in Proxmox, or advises to delete. */
export async function checkOrphans(history: ProxmoxHistory): Promise<void> {
  const { site, hosts, deletions } = history;
  const leftovers = await history.outside('orphans', async (process) => {
    const own = ownOf(
      await viewOf(new SimulatedStack(site, process, []).asStack()).state(),
      site.file.read().config,
      [],
    );
    return judgeLeftovers(await gatherProxmox(hosts.clientOf(process)), own);
  });
  for (const { name, target, remedy = '' } of leftovers) {
    const volume = target?.kind === 'file' ? target.volid : /pvesm free (\S+)/.exec(remedy)?.[1];
    const advised = /qm destroy (\d+)/.exec(remedy) ?? /(?:vm|base)-(\d+)-[^/]*$/.exec(volume ?? '');
    const vmid = target?.kind === 'vm' ? target.vmId : advised?.[1];
    if (vmid !== undefined) deletions.checkAdvice(Number(vmid), target ? `${name} is an orphan` : remedy);
  }
}
