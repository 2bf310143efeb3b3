import { fewAtOnce } from '@prox-ops/operations/clients/askNodes';
import { ProxmoxError } from '@prox-ops/operations/clients/proxmox/request';
import { foreignDiskFindings, snapshotFindings } from '@prox-ops/operations/preflight/rules/proxmox/vmContents';
import { planKeepsDisk } from '@prox-ops/operations/preflight/rules/storage/plannedFate';
import { onError } from '@prox-ops/operations/runtime/errors';
import type { Finding } from '@prox-ops/operations/runtime/findings/finding';
import { proxmoxOf } from '../../engine/access/clients';
import { unanswered } from '../unanswered';
import type { RuleInput } from './ruleInput';

/** What Proxmox would delete with the VMs of the run. A VM that is gone, or on a host that is offline, has its own findings. */
export async function vmContentFindings(input: RuleInput): Promise<Finding[]> {
  const { stack, config, state, site, request } = input;
  if (!site) return [];
  const { writer } = await proxmoxOf(stack, config);
  const found = await fewAtOnce(request.changes, async (change): Promise<Finding[]> => {
    const { name, vmId, vmName = name, action, dataDisk } = change;
    const guest = site.guests.find((one) => one.vmid === vmId && one.name === vmName);
    if (!guest || !site.hosts.some((host) => host.name === guest.host && host.online)) return [];
    const vm = { name, vmId, host: guest.host };
    const slots = dataDisk ? state.builtNodes().find((node) => node.name === name)?.dataSlots : [];
    const read = async (): Promise<Finding[]> => [
      // No name accepts a snapshot of a data disk that is kept, so the rule for that disk reports it.
      ...(planKeepsDisk(change) ? [] : await snapshotFindings(writer, vm)),
      // For a replacement, the comparison with the next VM finds them.
      ...(action === 'remove' ? await foreignDiskFindings(writer, { ...vm, slots }, request.settings) : []),
    ];
    return read().catch(
      onError([ProxmoxError], ({ message }) => unanswered(input, name, 'what would be deleted with the VM', message)),
    );
  });
  return found.flat();
}
