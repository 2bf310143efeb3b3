import type { Finding } from '../../../runtime/findings/finding.js';
import { aboutHost, aboutVm, concerns } from '../../../runtime/findings/subject.js';
import { person } from '../../../runtime/findings/ways.js';

/* What the state knows about a VM, and the lists of Proxmox do not. */

/** A VM whose creation was interrupted has its own finding, and "the id is in use" would only confuse. */
export function withoutInterruptedVms(
  findings: Finding[],
  { interruptedVmIds = [] }: { interruptedVmIds?: number[] },
): Finding[] {
  return findings.filter((one) => !interruptedVmIds.some((vmId) => concerns(one, aboutVm(vmId))));
}

/** The VM of a node was migrated, and the host that the stack file names is off. The VM can stay where it runs. */
export function withWayToStay(findings: Finding[], { compared = [] }: { compared?: Finding[] }): Finding[] {
  return findings.map((one) => {
    const migration = compared.find(({ node, difference }) => node === one.node && difference?.of === 'host');
    const home = migration?.difference?.wanted;
    if (one.code !== 'host-unavailable' || !migration || !home || !one.next || !concerns(one, aboutHost(home)))
      return one;
    const keep = migration.ways?.keep;
    const next = keep ? person(`${keep.text}\nOtherwise, ${home} must work again. ${one.next.text}`) : one.next;
    return { ...one, message: `${one.message} ${migration.message}`, next };
  });
}
