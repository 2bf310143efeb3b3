import type { Node } from '../clients/kubernetesObjects.js';
import { isUuidOf } from '../clients/ownMachine.js';
import { firstAnswer } from '../clients/session.js';
import { TalosError } from '../clients/talos.js';
import type { DiscoveredMember } from '../clients/talosOutput.js';
import { messageOf, onError } from '../runtime/errors.js';
import { verdict, type Check, symptom } from '../cluster/check.js';
import type { Finding } from '../runtime/findings/finding.js';
import type { ExpectedCluster, ExpectedNode } from './expected.js';
import type { MachineReader } from './machines.js';
import { counted, ended } from '../runtime/words.js';

export function membersCheck({ nodes }: ExpectedCluster, reader: MachineReader): Check {
  return {
    id: 'members',
    describe: 'Kubernetes and Talos discovery have exactly the nodes of the stack file, each on its own machine',
    how: 'Kubernetes: Nodes, systemUUID; talosctl get members on one control plane',
    run: async ({ view, access }) => {
      const registered = await view.nodes();
      const discovery = await discoveryProblems(nodes, registered, reader, access.controlPlanes);
      const problems = [...registeredProblems(nodes, registered), ...discovery];
      return verdict(
        problems,
        `${nodes.length} nodes, each on its own machine`,
        counted(nodes.length, 'node on its machine', 'nodes on their machines'),
      );
    },
  };
}

async function discoveryProblems(
  nodes: ExpectedNode[],
  registered: Node[],
  reader: MachineReader,
  asked: string[],
): Promise<Finding[]> {
  const known = [...nodes.map(({ name }) => name), ...registered.map(({ metadata }) => metadata.name)];
  // The discovery service lists a deleted machine for up to 30 minutes. Its address does not respond then, or belongs
  // to its successor.
  const exists = async ({ hostname, addresses }: DiscoveredMember): Promise<boolean> => {
    const [address] = addresses;
    if (known.includes(hostname)) return true;
    if (address === undefined || nodes.some((node) => addresses.includes(node.address))) return false;
    return reader.links(address).then(
      () => true,
      onError([TalosError], () => false),
    );
  };
  try {
    const members = await firstAnswer(asked, (address) => reader.discovered(address));
    const names = (await Promise.all(members.map(async (one) => ((await exists(one)) ? [one.hostname] : [])))).flat();
    // With discovery on, a machine lists at least itself.
    return names.length === 0 ? [] : listProblems('discovery', nodes, names);
  } catch (error) {
    const why = messageOf(error);
    return [symptom(`discovery: ${why}`, `The members of Talos discovery could not be read: ${ended(why)}`)];
  }
}

function registeredProblems(nodes: ExpectedNode[], found: Node[]): Finding[] {
  const machines = new Map(
    found.map(({ metadata, status }) => [metadata.name, status?.nodeInfo?.systemUUID.toLowerCase()]),
  );
  const elsewhere = nodes.flatMap(({ name, uuid, vmId }) => {
    const runsOn = machines.get(name);
    if (runsOn === undefined || isUuidOf({ uuid, ...(vmId === 0 && { metal: true }) }, runsOn)) return [];
    const message = `${name} runs on another machine than planned. Its UUID is ${runsOn} instead of ${uuid}.`;
    return [symptom(`${name} runs on machine ${runsOn}, planned ${uuid}`, message)];
  });
  return [...listProblems('Kubernetes', nodes, [...machines.keys()]), ...elsewhere];
}

function listProblems(who: string, nodes: ExpectedNode[], found: string[]): Finding[] {
  const names = nodes.map(({ name }) => name);
  const missing = names.filter((name) => !found.includes(name));
  const unknown = found.filter((name) => !names.includes(name));
  const problems = [
    ...missing.map((name) => `does not know ${name}`),
    ...unknown.map((name) => `knows ${name}, which is not in the stack file`),
  ];
  return problems.map((text) => symptom(`${who} ${text}`, `${who === 'discovery' ? 'Talos discovery' : who} ${text}.`));
}
