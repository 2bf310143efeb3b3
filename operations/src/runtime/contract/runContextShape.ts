import { z } from 'zod';
import type { LinstorAccess, NodeTarget, ReleaseTarget, Settings } from './contract.js';
import { isMapping, type Mapping } from '../values.js';
import { HARMS, type NodePermission } from './permission.js';
import { type Consent, CONTENTS } from './consent.js';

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

type Overrides = Partial<Record<'rollout' | 'linstor', Mapping>>;

const text = z.string('text');
const flag = z.boolean('true or false');
const names = z.array(text, 'a list of names');
const byName = <T extends z.ZodType>(value: T) => z.record(text, value, 'a value for each name');
const hasOnlyMappings = (value: Mapping): boolean => Object.values(value).every(isMapping);

/** An object whose type is declared elsewhere. The driver has built it with that type, so only its outline is checked. */
function record<T>(expected: string, matches: (value: Mapping) => boolean = () => true): z.ZodCustom<T, T> {
  return z.custom<T>((value) => isMapping(value) && matches(value), expected);
}

/** An unknown key is refused: it may be all that keeps the engine from replacing a node. */
const optionalFields = <T extends z.ZodRawShape>(fields: T) => z.strictObject(fields, 'a record').exactPartial();

const OF_NEW_VM = {
  /** It gets a new VM only because the user has asked for it. */
  isRequested: flag,
  /** A new VM is a full or a linked clone of its template, or takes the copy of it that was made before the drain. */
  systemDisk: z.enum(['full', 'linked', 'copied'], 'full, linked or copied'),
};

/** The method that one update performs on a node. It may be only a part of the planned one. */
const changeShape = z.discriminatedUnion(
  'action',
  [
    /** Its VM is replaced, also for a rollback. A VM that owns its data disk gives it to a holder first. */
    z.strictObject({ action: z.literal('replace'), ...OF_NEW_VM }),
    /** With `hasOldVm`, its replacement has stopped right before the deletion, and it joins on the VM that it had before. */
    z.strictObject({ action: z.literal('finish'), ...OF_NEW_VM, hasOldVm: flag }),
    z.strictObject({ action: z.literal('add'), ...OF_NEW_VM }),
    z.strictObject({ action: z.literal('remove') }),
    /** It has got its release in place: its VM gets a new description, and is not replaced. */
    z.strictObject({ action: z.literal('upgrade') }),
    /** Its VM gets new settings without a replacement. */
    z.strictObject({ action: z.literal('apply'), kept: record<ChangedInPlace>('what it keeps') }),
  ],
  'a method',
);

/** How one update treats one node. */
export const nodeInRunShape = optionalFields({
  change: changeShape,
  permission: record<NodePermission>('what the plan allows', ({ upTo }) => HARMS.some((harm) => harm === upTo)),
  /** Its release slot, to roll it back without a change of the stack file. */
  slot: z.enum(['a', 'b'], 'a or b'),
  /** The release on which it was in service before this update gives it another one. The state keeps that. */
  ranBefore: record<ReleaseTarget>('a release'),
  /** What the stack file keeps of its first VM does not apply, because it has a new one, or a preview must compare that. */
  keepsNothing: flag,
  /**
   * The node as it last joined, if its replacement stopped before its VM was deleted. It returns to service unchanged,
   * although the stack file already has the change that would replace it.
   */
  restored: record<NodeTarget>('a node', ({ name, vmId }) => typeof name === 'string' && Number.isInteger(vmId)),
  /** The version of its kubelet, which is not upgraded yet: all API servers must be upgraded before the first kubelet. */
  kubelet: text,
  /** What the driver has found out about its VM, and the stack file does not say. */
  found: optionalFields({
    /** Proxmox has migrated its VM. It stays on that host, unless it is replaced or `home` was edited. */
    migrated: record<Pick<NodeTarget, 'host' | 'home'>>('its hosts'),
    /** Properties of its VM with a manual change that the provider has read. They stay, unless the VM is replaced. */
    undecided: names,
    /** The state shows that it had a VM with its id on another host, which may have left its cloud-init drive. */
    hadDrive: flag,
    /** Only in a preview: the data disks, like `scsi1`, that its VM still owns, although the state gives them to a holder. */
    ownedDisks: names,
  }),
});

export const runContextShape = optionalFields({
  /** The same for all updates of a run. */
  runId: text,
  /** Remedies are worded for it. The driver also has it in its own environment. */
  command: record<RunningCommand>('a command'),
  /** What this run uses in place of the stack file and its settings. */
  instead: optionalFields({
    /** The folder with the run's copies of the stack file and the files that it names. The driver has it, too. */
    keptFiles: text.or(z.undefined()),
    /** The member of the Proxmox cluster that gets all requests, because `proxmox.endpoint` is down. The driver has it, too. */
    proxmoxStandIn: text.or(z.undefined()),
    /** The name in its certificate, if its URL has an address because that name does not resolve. */
    proxmoxStandInName: text.or(z.undefined()),
    /** Settings that this run overrides (`--set`): the section, then the key. */
    overrides: record<Overrides | undefined>('settings for each section', hasOnlyMappings),
    /** The release that a rollback writes into a slot, for a preview before it has done so. */
    releases: record<Partial<Record<'a' | 'b', Pick<ReleaseTarget, 'talos' | 'kubernetes'>>>>(
      'releases',
      hasOnlyMappings,
    ),
    /** Path of a secrets.yaml whose Talos secrets go into a state without any. */
    importSecrets: text,
  }),
  /** What the driver has found out about the cluster, and the stack file does not say. */
  found: optionalFields({
    /**
     * Addresses of the control planes that the cluster has, by name. While one is added, removed or gets another address, neither
     * the stack file nor the inputs of a step have these.
     */
    controlPlanes: byName(text),
    /** Hosts of the stack file that have left the Proxmox cluster. They stay listed, because template ids depend on the order. */
    removedHosts: names,
    /** See `Settings`. */
    goneNodes: names,
    /**
     * The ids of the VMs and templates that have no ownership tag in the state. Only `addOwnershipTags` gives them one,
     * with proof.
     */
    unmarked: z.array(z.int('a VM id'), 'a list of VM ids'),
  }),
  /** How much of the cluster the program describes. Absent: all of it. */
  scope: optionalFields({
    /** The only nodes that the program describes. Empty: none, for an update of the templates. */
    onlyNodes: names.readonly(),
    /** Create and configure the machines, but do not bootstrap etcd. Only for a state without a cluster. */
    beforeKubernetes: flag,
    /** A preview before etcd is restored from a snapshot, which has the add-ons. */
    restoresEtcd: flag,
    /** The nodes that must have their configuration before etcd is bootstrapped. Until then, any mistake is easy to correct. */
    beforeBootstrap: names.readonly(),
  }),
  /** What only a preview may do. */
  preview: optionalFields({
    /** A preview for a plan, which may replace several nodes. An update must never do that. */
    planOnly: flag,
    /** The state does not have all existing VMs, so a preview accepts VM ids that are in use. */
    acceptUsedIds: flag,
    /** `adopt` makes state entries from these previews, and changes no node. So their planned inputs keep the credentials. */
    isAdoptionTrial: flag,
  }),
  /** What the steps of an update may do, and how they do it. */
  update: optionalFields({
    /** An update may do to each node only what its `permission` allows, and nothing to a node without one. */
    isHeldToPlan: flag,
    /** What the user has confirmed about each VM that the plan deletes. Absent: this is no update of a run. */
    givenUp: byName(record<Consent>('a consent', ({ holds }) => CONTENTS.some((one) => one === holds))),
    /** Current settings of the lifecycle steps. Absent: a step uses the ones that its resource was created with. */
    steps: record<StepSettings>('the settings of the steps', ({ settings }) => isMapping(settings)),
    /** Seconds that a replaced node is watched once it is healthy. */
    watch: z.int('seconds'),
    /** The node that the run changes after those of this update. */
    nextNode: text,
    /** Workers that the run replaces at the same time (`--parallel`). */
    batch: names.readonly(),
    /** One update replaces the whole batch. The run then restores pods, storage and the lease, one node at a time. */
    wholeBatch: flag,
  }),
  /** The nodes that this update treats differently, by name. */
  nodes: byName(nodeInRunShape),
});
