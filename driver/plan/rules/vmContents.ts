import { fewAtOnce } from '@prox-ops/operations/clients/askNodes';
import { ProxmoxError } from '@prox-ops/operations/clients/proxmox/request';
import { snapshotFindings } from '@prox-ops/operations/preflight/rules/proxmox/vmContents';
import { planKeepsDisk } from '@prox-ops/operations/preflight/rules/storage/plannedFate';
import { onError } from '@prox-ops/operations/runtime/errors';
import type { Finding } from '@prox-ops/operations/runtime/findings/finding';
import { proxmoxOf } from '../../engine/access/clients';
import { unanswered } from '../unanswered';
import type { RuleInput } from './ruleInput';
import { isVmGone } from '@prox-ops/operations/runtime/contract/nodeChange';

/** What Proxmox would delete with the VMs of the run. A VM that is gone, has lost its system disk or is on an offline host has its own findings. */
export async function vmContentFindings(input: RuleInput): Promise<Finding[]> {
  const { stack, config, site, request } = input;
  if (!site) return [];
  const { writer } = await proxmoxOf(stack, config);
  const found = await fewAtOnce(request.changes, async (change): Promise<Finding[]> => {
    const { name, vmId, vm } = change;
    const guest = site.guests.find((one) => one.vmid === vmId && one.name === (vm.name ?? name));
    if (isVmGone(change) || !guest || !site.hosts.some((host) => host.name === guest.host && host.online)) return [];
    // The rule for a data disk that the next VM gets reports the snapshots of its VM.
    if (planKeepsDisk(change)) return [];
    return snapshotFindings(writer, { name, vmId, host: guest.host }).catch(
      onError([ProxmoxError], ({ message }) => unanswered(input, name, 'what would be deleted with the VM', message)),
    );
  });
  return found.flat();
}
