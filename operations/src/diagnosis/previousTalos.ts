import type { WayOut } from '../runtime/findings/finding.js';
import { proxOps } from '../runtime/findings/remedy.js';
import { rollbackWithNewVm } from '../runtime/findings/destructive.js';
import { person, withText } from '../runtime/findings/ways.js';

/**
 * How a machine that does not answer after an installation gets its previous Talos. Another restart would boot the new one.
 * @param vmId undefined for a node without a VM. @param hasApi a new VM needs the Kubernetes API.
 */
export function wayToPreviousTalos(name: string, vmId: number | undefined, hasApi: boolean): WayOut {
  const machine = vmId === undefined ? `the console of ${name}` : `the console of VM ${vmId} in Proxmox`;
  const menu = `${machine}, reset the machine, and choose the previous Talos in its boot menu`;
  if (vmId === undefined || !hasApi)
    return person(`Open ${menu}.\nThen keep that release for later boots: ${proxOps(`rollback ${name}`)}`);
  return withText(
    rollbackWithNewVm({ node: name, is: 'no boot' }),
    `To keep its VM instead, do this before that command: open ${menu}.`,
  );
}
