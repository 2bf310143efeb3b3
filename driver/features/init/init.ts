import { packagePath } from '@prox-ops/operations/runtime/files/packagePath';
import type { GitOpsTool } from '@prox-ops/operations/addOns/firstGitOps';
import { idProblem } from '@prox-ops/operations/clients/proxmox/ids';
import { tagsIn } from '@prox-ops/operations/clients/proxmox/options';
import { nodeOfHolder } from '@prox-ops/operations/dataDisk/holder';
import { mismatchText } from '@prox-ops/operations/runtime/errors';
import { counted } from '@prox-ops/operations/runtime/words';
import { withoutPrefix, withV } from '../../../config/reading/typed';
import { kubernetesFor } from '../../../config/releases/versions';
import type { Release, StackConfig } from '../../../config/schema';
import { version } from '../../../config/shapes/scalars';
import type { Project } from '../../engine/project/project';
import { refuseMissingPrivileges } from '../../rollout/guards/blockers';
import { knownPins } from '../../stack/pins';
import { checkStackText } from '../../stack/stackDocument';
import { Blocked } from '../../run/exit';
import { findUsed, freeBlock, hasRoom, addressRange } from './addresses';
import { askAccess, type AccessAnswers } from './access';
import { refused, untilRight, type Dialog } from './dialog';
import { placeNodes, proposeSize, type NodeCounts } from './placement';
import { folderOfCiliumValues } from './scaffold';
import { nameserversFor, readInitFacts, type InitFacts } from './facts';
import { newStackText, type NewStack } from './stackText';
import { chooseStorages, type Storages } from './storages';

/** Answers that were given as options or variables. Each missing one is asked, or has a default. */
export interface Answers extends AccessAnswers {
  controlPlanes?: number;
  workers?: number;
  address?: string;
  storage?: string;
  cni: 'flannel' | 'cilium';
  /** Git repository with the applications. */
  repository?: string;
  /** Folder in that repository. */
  repositoryPath?: string;
  gitops: GitOpsTool;
  imageFactory?: string;
  talos?: string;
  kubernetes?: string;
}

export interface Proposal {
  text: string;
  config: StackConfig;
  token: string;
}

/** Reads Proxmox, asks what is missing, and composes a stack file. Writes nothing. @throws CommandError. */
export async function proposeStackFile(project: Project, answers: Answers, dialog: Dialog): Promise<Proposal> {
  const { endpoint, token, certificate, client } = await askAccess(answers, dialog);
  const facts = await readInitFacts(client);
  refuseKnownName(facts, project.stackName);
  refuseUniqueIds(facts);
  const { network } = facts;
  if (!network)
    throw refused(
      `No network can be proposed, because no bridge of ${facts.hosts[0]?.name} has an address and a ` +
        'gateway. Add them in Proxmox, or run npx prox-ops init --project-only and describe the cluster in a ' +
        `copy of ${packagePath('Pulumi.prod.yaml')} yourself`,
    );
  const connected = facts.hosts.filter(({ bridges }) => bridges.includes(network.bridge));
  const storages = chooseStorages(connected, answers.storage);
  for (const line of leftOut(facts, network.bridge, storages)) dialog.report(line);
  const size = await chooseSize(storages, answers, dialog);
  const { gitops: tool, repository, repositoryPath: path = `clusters/${project.stackName}` } = answers;
  const stack: NewStack = {
    ...{ name: project.stackName, endpoint, certificate, network, storages, cni: answers.cni },
    nameservers: nameserversFor(network, facts.nameservers),
    usedIds: facts.usedIds,
    idRules: facts.idRules,
    placement: placeNodes(storages, size),
    firstAddress: await untilRight(dialog, answers.address, () =>
      chooseAddress(facts, network.subnet, size.controlPlanes + size.workers + 1, answers, dialog),
    ),
    release: releaseOf(answers),
    imageFactory: answers.imageFactory,
    gitops: repository === undefined ? undefined : { tool, repository, path },
  };
  const text = newStackText(stack);
  const config = configOf(text, project);
  await refuseMissingPrivileges(token, config);
  return { text, config, token };
}

/** MAC addresses, machine UUIDs and the owners of data disks depend on the names of the cluster and its nodes. */
function refuseKnownName({ vms }: InitFacts, name: string): void {
  const node = vms.find(({ config }) => {
    const tags = tagsIn(config['tags']);
    return tags.includes('prox-ops') && tags.includes(name) && nodeOfHolder(tags, name) === undefined;
  });
  if (!node) return;
  throw refused(
    `Proxmox already has a cluster named ${name}: VM ${node.vmId} (${node.name}) belongs to it. ` +
      'Choose another name with --stack NAME for the new one',
  );
}

function refuseUniqueIds({ idRules }: InitFacts): void {
  const problem = idRules && idProblem(idRules, idRules.lower);
  if (problem)
    throw new Blocked(
      'No node could be replaced, because the datacenter option next-id forbids using a VM id again. ' +
        `Turn that off ${problem.remedy}`,
    );
}

/** Why hosts get no node. */
function leftOut({ hosts, offline }: InitFacts, bridge: string, chosen: Storages): string[] {
  const lacks = ({ bridges, storages }: InitFacts['hosts'][number]): string => {
    if (!bridges.includes(bridge)) return `no bridge ${bridge}`;
    const missing = [chosen.disks, chosen.images].find((name) => !storages.some((one) => one.name === name));
    return missing === undefined ? 'too little memory, CPU or disk space for a node' : `no storage ${missing}`;
  };
  return [
    ...offline.map((name) => `Host ${name} is left out: it is offline.`),
    ...hosts
      .filter((host) => !chosen.hosts.includes(host))
      .map((host) => `Host ${host.name} is left out: it has ${lacks(host)}.`),
  ];
}

function releaseOf(answers: Answers): Release {
  const of = (part: keyof Release, pinned: string): string => {
    const given = withV(answers[part] ?? pinned);
    if (version.safeParse(given).success) return given;
    throw refused(`--${part}: expected a version like ${pinned}, found '${answers[part]}'`);
  };
  const { release } = knownPins();
  const talos = of('talos', release.talos);
  return { talos, kubernetes: of('kubernetes', kubernetesFor(talos, release.kubernetes)) };
}

/** Answers that are only checked as part of the stack file, by the path of the problem there. */
const OPTIONS: [path: string, option: string][] = [
  ['prox-ops:cluster.name', '--stack'],
  ['prox-ops:gitops.repository', '--repository'],
  ['prox-ops:gitops.path', '--repository-path'],
  ['prox-ops:nodes', '--control-planes'],
  ['prox-ops:releases.a.talos', '--talos'],
  ['prox-ops:releases.a.kubernetes', '--kubernetes'],
];

/** @throws CommandError with the first problem. The user has not seen the text yet, so it names no line. */
function configOf(text: string, { directory }: Project): StackConfig {
  const { config, problems } = checkStackText(text, folderOfCiliumValues(directory));
  const [problem] = problems;
  if (config && !problem) return config;
  const path = problem?.path ?? '';
  const option = OPTIONS.find(([start]) => path.startsWith(start))?.[1] ?? path;
  throw refused(
    `${option}: ${problem ? mismatchText(problem).replace(/\.$/, '') : 'The stack file would not be valid'}`,
  );
}

async function chooseSize(storages: Storages, answers: Answers, dialog: Dialog): Promise<NodeCounts> {
  const { hosts } = storages;
  const proposed = proposeSize(storages);
  const { controlPlanes, workers } = answers;
  if (controlPlanes !== undefined || workers !== undefined)
    return { controlPlanes: controlPlanes ?? proposed.controlPlanes, workers: workers ?? proposed.workers };
  const places = `${counted(hosts.length, 'host')}: ${hosts.map(({ name }) => name).join(', ')}`;
  if (hosts.length < 3 && proposed.controlPlanes === 3)
    dialog.report(
      'Three control planes keep the Kubernetes API running while a node is replaced.\n' +
        `With ${counted(hosts.length, 'host')}, one host has the majority of them: while it is down, so is the API.`,
    );
  return untilRight(dialog, undefined, async () => {
    const answer = await dialog.ask(`Control planes + workers (${places})`, {
      default: `${proposed.controlPlanes} + ${proposed.workers}`,
    });
    const [, first, second] = /^\s*(\d+)\s*[+, ]\s*(\d+)\s*$/.exec(answer ?? '') ?? [];
    if (first === undefined) throw refused(`Control planes + workers: expected numbers like 3 + 2, found '${answer}'`);
    const size = { controlPlanes: Number(first), workers: Number(second) };
    if (size.controlPlanes % 2 === 0)
      throw refused(`etcd needs an odd number of control planes, so ${first} does not work. Choose 1 or 3`);
    // Refuses a size that does not fit.
    placeNodes(storages, size);
    return size;
  });
}

/** The first of `count` unused addresses. */
async function chooseAddress(
  { addresses }: InitFacts,
  subnet: string,
  count: number,
  { address }: Answers,
  { ask, report, interactive }: Dialog,
): Promise<string> {
  const isTyped = interactive === true && address === undefined;
  const option = isTyped ? '' : '--address: ';
  if (address === undefined) {
    const found = await findUsed(subnet, addresses, undefined);
    const proposed = freeBlock(found, count);
    if (found.allAnswer) report(`Every address in ${subnet} answers, so only those that Proxmox knows are left out.`);
    const answer = await ask(
      `First of ${count} addresses in ${subnet} that your router does not give to others`,
      proposed === undefined ? {} : { default: proposed },
    );
    if (answer === proposed && answer !== undefined) return answer;
    address = answer;
  }
  address = withoutPrefix(address?.trim() ?? 'none', subnet);
  if (!hasRoom(subnet, address, count))
    throw refused(
      `${option}${address} cannot be the first of ${count} addresses in ${subnet}. ` +
        'Choose one in that network, with room after it',
    );
  const { used } = await findUsed(subnet, addresses, address);
  const taken = addressRange(address, count).filter((one) => used.has(one));
  if (taken.length === 0) return address;

  throw refused(
    `${option}The cluster needs ${count} free addresses in a row, but others use ${taken.join(', ')}. ` +
      'Choose another first address',
  );
}
