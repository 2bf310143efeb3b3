import { withSecretPipe } from '@prox-ops/operations/clients/secretPipes';
import { type SiteDetails, readDetails } from '@prox-ops/operations/clients/proxmox/details';
import { readInventory } from '@prox-ops/operations/clients/proxmox/inventory';
import { counted, named } from '@prox-ops/operations/runtime/words';
import { nodesWithoutDiskImage } from '../../../config/advice/advice';
import { failuresOf } from '../../../config/failures/index';
import { PLACEHOLDER_FOUND } from '../../../config/failures/templates';
import type { Mapping } from '../../../config/reading/values';
import { inspectConfig } from '../../../config/validate';
import { Blocked } from '../../run/exit';
import type { Project } from '../../engine/project/project';
import { composeStackFile, type ComposedStackFile } from './compose';
import { describeMachines, type ClusterDescription } from './describe';
import { draftProblems } from './draft';
import { Findings, policyWarnings } from './findings';
import { withoutLargeManifests, type PatchFiles } from './largeManifests';
import { readLiveNodes, type LiveNode } from './liveCluster';
import { readLinstor } from './liveLinstor';
import { obstaclesOf } from './obstacles';
import { omniOnNodes } from './omni';
import { pairNodes, type Pair } from './pairing';
import { findPciMappings } from './pciAddresses';
import { Scratch } from './scratch';
import { readSecrets } from './secretsYaml';
import { stackDocument } from './stackDocument';
import { checkSystemDisk } from './disks';
import { tryOut, type Trial } from './trial';
import { readMetal } from './metal';
import { realClients } from '../../engine/access/ports';

export interface AdoptOptions {
  project: Project;
  /** Nodes without a VM. True: all, and Proxmox is not asked. */
  metal?: string[] | true | undefined;
  proxmoxEndpoint: string;
  /** In PEM, unless the system trusts Proxmox. */
  certificate: string | undefined;
  /** USER@REALM!ID=UUID */
  proxmoxToken: string;
  /** Talosconfig of an administrator (YAML). */
  talosconfig: string;
  /** Address of the control plane that creates a kubeconfig. */
  controlPlane: string;
  /** Path of the cluster's secrets.yaml; undefined: created from the configuration of a control plane. */
  secrets: string | undefined;
  imageFactory: string | undefined;
  linstorUrl: string | undefined;
  /** The sections of an edited draft, which take the place of those that the cluster would give. */
  draft: Mapping | undefined;
  report: (line: string) => void;
}

export interface Adoption extends Trial, Pick<ClusterDescription, 'plaintexts' | 'differences'> {
  /** With placeholders for its secrets. */
  stackFile: string;
  patchFiles: PatchFiles;
  findings: Findings;
  nodes: string[];
  hasVms: boolean;
}

/** The adoption has problems. */
export class Refusal extends Blocked {
  /** @param draft the sections that the cluster gives, which may be what has the problems. */
  constructor(
    problems: string[],
    readonly draft: Mapping,
  ) {
    const lines = problems.map((problem) => `  ${problem}`).join('\n');
    super(
      `${counted(problems.length, 'problem prevents', 'problems prevent')} the adoption. ` +
        `The cluster was not changed.\n${lines}`,
    );
  }
}

interface Live extends ClusterDescription {
  nodes: LiveNode[];
  pairs: Pair[];
  composed: ComposedStackFile;
  kubeconfig: string;
  secrets: string;
}

/**
 * Reads a running cluster, and creates a stack file and a state for it, so that the first preview shows no changes of
 * existing machines. Changes nothing in the cluster, and writes only to a temporary directory.
 * @throws Refusal with all problems.
 */
export async function adopt(options: AdoptOptions): Promise<Adoption> {
  const findings = new Findings();
  const live = await readLive(options, findings);
  const { raw, plaintexts, patchFiles, problems } = withoutLargeManifests(live.raw, live.plaintexts);
  findings.problems.push(...problems);
  refuse(findings, live.composed);
  const stackFile = stackDocument(raw);
  options.report('checking that the first update would change no machine');
  const environment = { ...process.env, PROXMOX_VE_API_TOKEN: options.proxmoxToken };
  const scratch = await Scratch.open(options.project, { stackFile, patchFiles, plaintexts }, environment);
  try {
    const { nodes, kubeconfig, differences } = live;
    const configurations = new Map(nodes.map(({ name, configuration }) => [name, configuration]));
    const trial = await withSecretPipe(live.secrets, (secrets) =>
      tryOut({ scratch, findings, kubeconfig, secrets, configurations }),
    );
    refuse(findings, live.composed);
    findings.differences.push(...policyWarnings(await scratch.violations(options.project), options.project.stackName));
    return {
      ...trial,
      stackFile,
      patchFiles,
      plaintexts,
      differences,
      findings,
      nodes: nodes.map(({ name }) => name),
      hasVms: live.pairs.some(({ metal }) => !metal),
    };
  } finally {
    scratch.remove();
  }
}

const NO_HOSTS: SiteDetails = { hosts: [], vms: [], containerIds: [], offline: [] };

async function readLive(options: AdoptOptions, findings: Findings): Promise<Live> {
  const { proxmoxEndpoint: endpoint, certificate, proxmoxToken, imageFactory, linstorUrl } = options;
  const talos = realClients.talos(options.talosconfig);
  const kubeconfig = await talos.kubeconfig(options.controlPlane);
  const kubernetes = realClients.kubernetes(kubeconfig);
  options.report('reading Kubernetes and Talos');
  const nodes = await readLiveNodes(kubernetes, talos);
  const omni = omniOnNodes(nodes);
  // No draft can correct that.
  if (omni !== undefined) throw new Blocked(omni);
  if (options.metal !== true) options.report(`reading Proxmox at ${endpoint}`);
  const client = realClients.proxmox(endpoint, proxmoxToken);
  const proxmox = options.metal === true ? NO_HOSTS : await readDetails(client, await readInventory(client));
  const linstor = await readLinstor(kubernetes, linstorUrl, findings);
  const metal = await readMetal(talos, nodes, options.metal ?? [], linstor?.nodes ?? [], findings);
  const others = nodes.filter((node) => !metal.some((pair) => pair.node === node));
  const pairs = [...pairNodes(others, proxmox, findings), ...metal];
  await findPciMappings(client, pairs, findings);
  for (const pair of pairs) await checkSystemDisk(talos, pair, findings);
  findings.problems.push(...obstaclesOf(nodes));
  const secrets = await readSecrets(options.secrets, nodes, talos, findings);
  const given = { endpoint, certificate, imageFactory, linstor, draft: options.draft };
  const composed = composeStackFile(pairs, proxmox, given, findings);
  const draft = options.draft ?? composed.raw;
  // A problem of the cluster would come again as one of its stack file.
  if (findings.problems.length === 0) findings.problems.push(...draftProblems(draft, pairs));
  refuse(findings, composed);
  const check = (raw: Mapping): void => {
    for (const { at, path, message } of inspectConfig(raw).problems)
      findings.problem(
        at.includes('patches')
          ? `The machine configuration, which would become ${path}: ${message} Change it with talosctl first.`
          : `${path}: ${message}`,
      );
    refuse(findings, composed);
  };
  const described = await describeMachines(draft, pairs, secrets, check);
  findings.problems.push(...described.disturbed);
  refuse(findings, composed);
  // The nodes run each text of the patches already, so a placeholder there is no mistake of the stack file.
  const failures = failuresOf(described.config, options.project.directory, undefined, {}, () => true);
  const shown = failures.filter(({ certain, found }) => certain !== 'never' || found === PLACEHOLDER_FOUND);
  for (const { path, expected, found, message } of [...shown, ...nodesWithoutDiskImage(described.config)])
    findings.differs(path, found, expected, message, message);
  noteRewritten(described.rewritten, findings);
  return { nodes, pairs, composed, kubeconfig, secrets, ...described };
}

function noteRewritten(kinds: string[], findings: Findings): void {
  if (kinds.length === 0) return;
  findings.differs(
    'documents of Talos 1.14',
    kinds.join(', '),
    'the same settings in the v1alpha1 document',
    'nothing to do: no setting changes',
    `The first edit of a machine configuration moves ${named(kinds)} into its v1alpha1 document. Their settings stay the same.`,
  );
}

function refuse({ problems }: Findings, { raw }: ComposedStackFile): void {
  if (problems.length > 0) throw new Refusal(problems, raw);
}
