import type { WayOut } from '../runtime/findings/finding.js';
import { REBUILD } from '../runtime/findings/runbooks.js';
import { command, commandAfter, onHost, person, withText } from '../runtime/findings/ways.js';
import { named } from '../runtime/words.js';
import { type DiagnosisFacts, guestOf, type NodeFacts } from './facts.js';
import { FROM_BACKUP, isServing, leavesNoMajority, rebuilding } from './quorum.js';
import { isOutside } from './unmetCondition.js';

/* A broken node usually gets a new VM. In these cases it cannot, so the advice is to restart its machine. */

/** A machine that does not answer has no logs to read. */
export function repairWithoutApi(facts: DiagnosisFacts, node: NodeFacts): WayOut {
  const guest = guestOf(facts, node.member);
  const restart = 'If it hangs, restart its machine.';
  const first =
    node.machine?.machine !== 'silent'
      ? withText(command('read its logs', 'health', node.member.name), restart)
      : guest
        ? onHost('restart it if its console shows that it hangs', guest.host, ['qm', 'reset', guest.vmid])
        : person(`Look at its console. ${restart}`);
  return withLastResort(first, facts, node);
}

/** A log only explains, and a restart may change nothing. So such advice ends with what follows then. */
export function withLastResort(way: WayOut, facts: DiagnosisFacts, { member, etcd }: NodeFacts): WayOut {
  const lacksEtcd = (one: NodeFacts['etcd']): boolean => one !== undefined && !('value' in one);
  if (member.role === 'worker' || (lacksEtcd(etcd) && isServing(facts) && !('value' in facts.kubernetes)))
    return withText(way, 'If that does not help, replace it as soon as the Kubernetes API is back.');
  if (isServing(facts))
    return withText(way, `If that does not help, save a snapshot of etcd, and rebuild the cluster from it: ${REBUILD}`);
  // Only a machine that answers shows that its etcd is at fault, and not the network.
  const broken = facts.nodes.filter(
    (one) => lacksEtcd(one.etcd) && one.machine?.machine === 'ours' && !isOutside(one.condition),
  );
  if (!leavesNoMajority(broken, facts)) return withText(way, FROM_BACKUP);
  const { text } = rebuilding(facts, broken.map((one) => one.member.name).sort());
  return withText(way, `If that does not help, the data of etcd may be damaged, and must come from a backup.\n${text}`);
}

/** The preflight would refuse a new VM, and says for each volume how to save it or to give it up. */
export function restartWithData(
  facts: DiagnosisFacts,
  { member, onlyCopies = [] }: NodeFacts,
  excusing: string[],
): WayOut {
  const guest = guestOf(facts, member);
  const restart = guest
    ? onHost(`restart ${member.name} if you find no cause`, guest.host, ['qm', 'reset', guest.vmid])
    : person(`If you find no cause, restart the machine of ${member.name}.`);
  const lead = `A new VM may lose the only copy of ${named(onlyCopies)}. To see your choices if the restart does not help`;
  return withText(restart, commandAfter(lead, 'plan', '--replace', member.name, ...excusing).text);
}
