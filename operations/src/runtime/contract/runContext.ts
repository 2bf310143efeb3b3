import type { LinstorAccess, NodeTarget, ReleaseTarget, Settings } from './contract.js';
import { isMapping } from '../values.js';
import { HARMS, type NodePermission } from './permission.js';
import { CONTENTS, type ConfirmedDeletions } from './consent.js';

/**
 * Settings that a `prox-ops` command passes to the engines that it starts: the program (index.ts), its lifecycle steps
 * and the policies read it. A direct `pulumi up` has none, and then only the stack file counts. No secret is in it.
 */
export interface RunContext {
  /** The same for all updates of a run. */
  runId?: string;
  /** Remedies are worded for it. The driver also has it in its own environment. */
  command?: RunningCommand;
  /** A preview for a plan, which may replace several nodes. An update must never do that. */
  planOnly?: boolean;
  /** An update may do to each node only what its `permission` allows, and nothing to a node without one. */
  isHeldToPlan?: boolean;
  /** The folder with the run's copies of the stack file and the files that it names. The driver has it, too. */
  keptFiles?: string | undefined;
  /** The member of the Proxmox cluster that gets all requests, because `proxmox.endpoint` is down. The driver has it, too. */
  proxmoxStandIn?: string | undefined;
  /** The name in its certificate, if its URL has an address because that name does not resolve. */
  proxmoxStandInName?: string | undefined;
  /** The state does not have all existing VMs, so a preview accepts VM ids that are in use. */
  acceptUsedIds?: boolean;
  /** The planned inputs of lifecycle resources keep the credentials, because state entries are made from them. */
  keepsAccessInInputs?: boolean;
  /** Settings that this run overrides (`--set`): the section, then the key. */
  overrides?: Partial<Record<'rollout' | 'linstor', Record<string, unknown>>> | undefined;
  /** Current settings of the lifecycle steps. Absent: a step uses the ones that its resource was created with. */
  steps?: StepSettings;
  /**
   * Addresses of the control planes that the cluster has, by name. While one is added, removed or gets another address, neither
   * the stack file nor the inputs of a step have these.
   */
  controlPlanes?: Record<string, string>;
  /** Hosts of the stack file that have left the Proxmox cluster. They stay listed, because template ids depend on the order. */
  removedHosts?: string[];
  /** See `Settings`. */
  goneNodes?: string[];
  /** What the user has confirmed about each VM that the plan deletes. Absent: this is no update of a run. */
  givenUp?: ConfirmedDeletions;
  /**
   * The ids of the VMs and templates that have no ownership tag in the state. Only `addOwnershipTags` gives them one,
   * with proof.
   */
  unmarked?: number[];
  /** Seconds that a replaced node is watched once it is healthy. */
  watch?: number;

  /** Workers that the run replaces at the same time (`--parallel`). */
  batch?: readonly string[];
  /** One update replaces the whole batch. The run then restores pods, storage and the lease, one node at a time. */
  wholeBatch?: boolean;

  /** The release that a rollback writes into a slot, for a preview before it has done so. */
  releases?: Partial<Record<'a' | 'b', Pick<ReleaseTarget, 'talos' | 'kubernetes'>>>;
  /** The only nodes that the program describes. Empty: none, for an update of the templates. */
  onlyNodes?: readonly string[];
  /** The nodes that this update treats differently, by name. */
  nodes?: NodesInRun;
  /** Path of a secrets.yaml whose Talos secrets go into a state without any. */
  importSecrets?: string;
  /** Create and configure the machines, but do not bootstrap etcd. Only for a state without a cluster. */
  beforeKubernetes?: boolean;
  /** A preview before etcd is restored from a snapshot, which has the add-ons. */
  restoresEtcd?: boolean;
  /** The nodes that must have their configuration before etcd is bootstrapped. Until then, any mistake is easy to correct. */
  beforeBootstrap?: readonly string[];
}

/** How one update treats one node. */
export interface NodeInRun {
  permission?: NodePermission;
  /** Its release slot, to roll it back without a change of the stack file. */
  slot?: 'a' | 'b';
  /** The release on which it was in service before this update gives it another one. The state keeps that. */
  ranBefore?: ReleaseTarget;
  /** Proxmox has migrated its VM. It stays on that host, unless it is replaced or `home` was edited. */
  migrated?: Pick<NodeTarget, 'host' | 'home'>;
  /** Properties of its VM with a manual change that the provider has read. They stay, unless the VM is replaced. */
  undecided?: string[];
  /** This update replaces its VM. A VM that owns its data disk gives it to a holder first. */
  isReplaced?: boolean;
  /** What the stack file keeps of its first VM does not apply, because it has a new one, or a preview must compare that. */
  keepsNothing?: boolean;
  /** It gets a new VM only because the user has asked for it. */
  isRequested?: boolean;
  /** The state shows that it had a VM with its id on another host, which may have left its cloud-init drive. */
  hadDrive?: boolean;
  /** Only in a preview: the data disks, like `scsi1`, that its VM still owns, although the state gives them to a holder. */
  ownedDisks?: string[];
  /** Its new VM, if it gets one, is a linked clone of its template instead of a copy. */
  isLinked?: boolean;
  /** Its template was copied before the drain. Its new VM takes that disk before it starts. */
  hasCopiedDisk?: boolean;
  /** It was upgraded in place: its VM gets a new description and is not replaced. */
  isUpgraded?: boolean;
  /** The run changes it in place. Its VM gets new settings without a replacement. */
  inPlace?: ChangedInPlace;
  /**
   * The node as it last joined, if its replacement stopped before its VM was deleted. It returns to service unchanged,
   * although the stack file already has the change that would replace it.
   */
  restored?: NodeTarget;
  /** Its replacement has stopped right before the deletion, and this update finishes it on the VM that it had before. */
  hasOldVm?: boolean;
  /** The version of its kubelet, which is not upgraded yet: all API servers must be upgraded before the first kubelet. */
  kubelet?: string;
}

export type NodesInRun = Record<string, NodeInRun>;

/** The flags are quoted for a shell. */
export interface RunningCommand {
  /** Like `host drain`. */
  name?: string;
  /** The user's `--stack` and `--cwd`. */
  stackFlags?: string[];
  /** What the user has allowed this rollout, like `--set`. The one that continues it needs the same. */
  consentFlags?: string[];
  /** The nodes that the user has chosen, like `--replace`, without those that the run has finished. */
  nodeFlags?: string[];
  /**
   * Only in a rollout of chosen nodes that has begun: the nodes of each `roll` that continues it, in order. Unlike `nodeFlags`,
   * they ask for no second new VM for a node that is half replaced.
   */
  resumeFlags?: string[];
}

/** What a node keeps in an update, although the stack file has something else. */
export interface ChangedInPlace {
  release?: ReleaseTarget;
  /** The Kubernetes version of its API server, controller manager and scheduler, if that is not the one of `release`. */
  controlPlane?: string;
  /** Arguments of its VM. `null` removes one. */
  vm?: Record<string, unknown>;
}

export interface StepSettings {
  settings: Settings;
  /** Absent: the stack has no LINSTOR. */
  linstor?: LinstorAccess;
}

export type Environment = Readonly<Record<string, string | undefined>>;

const VARIABLE = 'PROX_OPS_RUN';

/** Every step asks for it several times. */
let last: { text: string; context: Readonly<RunContext> } | undefined;

/** @throws Error when the variable has something else than `runEnvironment` writes. */
export function runContext(env: Environment = process.env): Readonly<RunContext> {
  const text = env[VARIABLE] ?? '';
  if (text === '') return {};
  if (text !== last?.text) last = { text, context: parsed(text) };
  return last.context;
}

/** How the current update treats this node. */
export function nodeInRun(name: string, env: Environment = process.env): Readonly<NodeInRun> {
  return runContext(env).nodes?.[name] ?? {};
}

/** Later contexts win, also for each field of a node. */
export function mergedContext(...contexts: RunContext[]): RunContext {
  const nodes: NodesInRun = {};
  for (const [name, node] of contexts.flatMap((context) => Object.entries(context.nodes ?? {})))
    nodes[name] = { ...nodes[name], ...node };
  return Object.assign({}, ...contexts, Object.keys(nodes).length > 0 && { nodes }) as RunContext;
}

type Form = [expected: string, matches: (value: unknown) => boolean];

const isText = (value: unknown): boolean => typeof value === 'string';
const TEXT: Form = ['text', isText];
const FLAG: Form = ['true or false', (value) => typeof value === 'boolean'];
const NAMES: Form = ['a list of names', (value) => Array.isArray(value) && value.every(isText)];

function byName(expected: string, matches: Form[1]): Form {
  return [`${expected} for each name`, (value) => isMapping(value) && Object.values(value).every(matches)];
}

const FORMS: Record<keyof RunContext, Form> = {
  runId: TEXT,
  command: ['a command', isMapping],
  planOnly: FLAG,
  isHeldToPlan: FLAG,
  keptFiles: TEXT,
  proxmoxStandIn: TEXT,
  proxmoxStandInName: TEXT,
  acceptUsedIds: FLAG,
  keepsAccessInInputs: FLAG,
  overrides: byName('settings', isMapping),
  steps: ['the settings of the steps', (value) => isMapping(value) && isMapping(value['settings'])],
  controlPlanes: byName('an address', isText),
  removedHosts: NAMES,
  goneNodes: NAMES,
  givenUp: byName('a consent', (value) => isMapping(value) && CONTENTS.some((one) => one === value['holds'])),
  unmarked: ['a list of VM ids', (value) => Array.isArray(value) && value.every(Number.isInteger)],
  watch: ['seconds', Number.isInteger],
  batch: NAMES,
  wholeBatch: FLAG,
  releases: byName('a release', isMapping),
  onlyNodes: NAMES,
  nodes: byName('a record', isMapping),
  importSecrets: TEXT,
  beforeKubernetes: FLAG,
  restoresEtcd: FLAG,
  beforeBootstrap: NAMES,
};

const NODE_FORMS: Record<keyof NodeInRun, Form> = {
  permission: ['what the plan allows', (value) => isMapping(value) && HARMS.some((harm) => harm === value['upTo'])],
  slot: ['a or b', (slot) => slot === 'a' || slot === 'b'],
  ranBefore: ['a release', isMapping],
  migrated: ['its hosts', isMapping],
  undecided: NAMES,
  isReplaced: FLAG,
  keepsNothing: FLAG,
  hasOldVm: FLAG,
  isRequested: FLAG,
  hadDrive: FLAG,
  ownedDisks: NAMES,
  isLinked: FLAG,
  hasCopiedDisk: FLAG,
  isUpgraded: FLAG,
  inPlace: ['what it keeps', isMapping],
  restored: ['a node', (node) => isMapping(node) && isText(node['name']) && Number.isInteger(node['vmId'])],
  kubelet: TEXT,
};

/** An unknown key is refused: it may be all that keeps the engine from replacing a node. */
function parsed(text: string): RunContext {
  let context: unknown;
  try {
    context = JSON.parse(text);
  } catch {
    context = text;
  }
  if (!isMapping(context)) throw invalid(VARIABLE, 'the JSON that prox-ops sets', 'other text');
  const current: RunContext = context;
  checkForms(VARIABLE, current, FORMS);
  for (const [name, node] of Object.entries(current.nodes ?? {}))
    checkForms(`${VARIABLE}.nodes.${name}`, node, NODE_FORMS);
  return current;
}

function checkForms(where: string, fields: object, forms: Record<string, Form>): void {
  for (const [key, value] of Object.entries(fields)) {
    if (!Object.hasOwn(forms, key)) throw invalid(where, 'only keys of this release', key);
    const [expected, matches] = forms[key] as Form;
    if (!matches(value)) throw invalid(`${where}.${key}`, expected, JSON.stringify(value).slice(0, 80));
  }
}

function invalid(where: string, expected: string, found: string): Error {
  const next = `unset ${VARIABLE}, and use the release of the project: npx prox-ops`;
  return new Error(`${where}: expected ${expected}, found ${found}. Next: ${next}`);
}

/** The environment of an engine with that context. */
export function runEnvironment(context: RunContext): Record<string, string> {
  return { [VARIABLE]: JSON.stringify(context) };
}
