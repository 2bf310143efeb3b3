import type { WayOut } from '../runtime/findings/finding.js';
import { UNKNOWN_CAUSE } from '../runtime/findings/runbooks.js';
import { command, commandAfter, onHost, person, withText } from '../runtime/findings/ways.js';
import { valueOf } from '../runtime/read.js';
import { counted } from '../runtime/words.js';
import { BOOTS_WITHIN } from './evidence.js';
import { type DiagnosisFacts, guestOf, isReady, type NodeFacts } from './facts.js';

/* The advice for a broken node without evidence against its disk. It goes no further than a restart. */

/** The last line of such advice. The manual leaves anything further to the owner. */
export const IF_NOT = `If that does not help: ${UNKNOWN_CAUSE}`;

const NOT_KNOWN = 'The cause is not known.';

export function withoutEvidence(facts: DiagnosisFacts, node: NodeFacts): WayOut {
  return withText(
    node.machine?.machine === 'silent' ? forSilentMachine(facts, node) : readingLogs(facts, node),
    IF_NOT,
  );
}

/** A machine that does not answer has no logs to read. It is restarted once, so that a script does not do that for ever. */
function forSilentMachine(facts: DiagnosisFacts, { member, minutesSinceRestart: minutes }: NodeFacts): WayOut {
  const guest = guestOf(facts, member);
  const look = `Look at the console of ${member.name}, and check that no other device has its address.`;
  if (!guest) return person(`${NOT_KNOWN} ${look} If it hangs, restart its machine.`);
  if (minutes === undefined) {
    const reset = onHost(`restart ${member.name}`, guest.host, ['qm', 'reset', guest.vmid]);
    return { ...reset, text: `${NOT_KNOWN} ${look}\n${reset.text}` };
  }
  return minutes < BOOTS_WITHIN
    ? person(
        `${member.name} was restarted, and may still be booting. Check again in ${counted(BOOTS_WITHIN, 'minute')}.`,
      )
    : person(`A restart has not helped. ${NOT_KNOWN} ${look}`);
}

function readingLogs(facts: DiagnosisFacts, node: NodeFacts): WayOut {
  const { name, role } = node.member;
  const isOnly = role === 'controlplane' && controlPlanesBesides(facts, node).length === 0;
  const mayBeStarting = isOnly && 'value' in facts.kubernetes && isReady(facts, node.member);
  const lead = mayBeStarting ? `${name} may only be starting, so try again in two minutes.` : NOT_KNOWN;
  const said = node.condition ? [] : [lead];
  const logs =
    facts.showsLogsOf === name
      ? person(said.join(''))
      : commandAfter([...said, 'To read its logs'].join(' '), 'health', name);
  return mayBeStarting ? logs : withText(logs, restartText(facts, node));
}

function restartText(facts: DiagnosisFacts, node: NodeFacts): string {
  const { member, etcd } = node;
  if (valueOf(etcd) && controlPlanesBesides(facts, node).some((other) => !valueOf(other.etcd)))
    return `Keep ${member.name} running, because etcd needs it while another control plane is down.`;
  const purpose = `restart ${member.name} if you find no cause`;
  // Its pods still run, and can be drained.
  if (isReady(facts, member)) return command(purpose, 'reboot', member.name).text;
  const guest = guestOf(facts, member);
  return guest
    ? onHost(purpose, guest.host, ['qm', 'reboot', guest.vmid]).text
    : `If you find no cause, restart the machine of ${member.name}.`;
}

function controlPlanesBesides({ nodes }: DiagnosisFacts, node: NodeFacts): NodeFacts[] {
  return nodes.filter((other) => other !== node && other.member.role === 'controlplane');
}
