import { symptom } from '../cluster/check.js';
import type { Finding } from '../runtime/findings/finding.js';
import { talosAddress, type Node } from '../clients/kubernetesObjects.js';
import type { Session } from '../clients/session.js';
import { UnexpectedOutput } from '../clients/talosOutput.js';
import { messageOf } from '../runtime/errors.js';
import { subjectOn } from '../workloads/accepted.js';
import { readMasters } from '../workloads/networks.js';
import type { ServedByNode } from '../workloads/served.js';
import type { Step } from '../step/step.js';
import { askedMachineOfStep, unlessDown } from './unlessDown.js';

/** The attachments of Multus whose links the node has. None if it is down: the change may be its repair. */
export async function usableAttachments(step: Step, node: Node): Promise<string[]> {
  const { kubernetes, talos } = step.session;
  const masters = [...(await readMasters(kubernetes))].filter(([, links]) => links.length > 0);
  if (masters.length === 0) return [];
  const present =
    (await unlessDown(askedMachineOfStep(step), 'which network links it has', () => linksOf(talos, node))) ?? [];
  return masters.filter(([, links]) => links.every((link) => present.includes(link))).map(([name]) => name);
}

/** The drain has moved the pods that would show a lost link, so without this every node could lose it in turn. */
export async function missingLinks(
  { kubernetes, talos }: Session,
  { node: name, attachments = [] }: ServedByNode,
  nodes: Node[],
): Promise<Finding[]> {
  const node = nodes.find(({ metadata }) => metadata.name === name);
  if (!node || attachments.length === 0) return [];
  const [masters, present] = await Promise.all([readMasters(kubernetes), linksOf(talos, node).catch(messageOf)]);
  return attachments.flatMap((attachment): Finding[] => {
    const subject = subjectOn(name, attachment);
    // Without `node`: what is not known must not cause a rollback.
    if (typeof present === 'string')
      return [
        symptom(`could not check the network ${attachment} on ${name}: ${present}`, {
          object: subject,
          acceptedAs: subject,
        }),
      ];
    const lost = (masters.get(attachment) ?? []).filter((link) => !present.includes(link));
    const text = `pods on ${name} cannot use the network ${attachment}, because the link ${lost.join(', ')} is missing`;
    return lost.length > 0 ? [symptom(text, { object: subject, acceptedAs: subject, node: name })] : [];
  });
}

async function linksOf(talos: Session['talos'], { metadata, status }: Node): Promise<string[]> {
  const address = talosAddress({ status }) ?? metadata.name;
  const links = (await talos.links?.(address)) ?? [];
  // Every machine has some. If a node fails, talosctl may print nothing.
  if (links.length === 0) throw new UnexpectedOutput(`talosctl printed no links of ${address}`);
  return links.map((link) => link.name);
}
