import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { named } from '@prox-ops/operations/runtime/words';
import { readsNewForm } from '@prox-ops/operations/talosForm/newParts';
import { bootConfiguration } from '../nodes/bootConfiguration';
import { hasSecureBoot, ownImageOf } from '../nodes/images';
import { jsonDigest, optionalDevices } from '../nodes/optionalDevices';
import { variantExtensions } from '../nodes/variants';
import { templateDiskSlot } from '../nodes/vmArguments';
import { sortedEntries } from '../reading/values';
import type { AdoptedTemplate, NodeConfig, Slot, StackConfig, Variant } from '../schema';

/*
 * Up to release 0.8, `adopt` left each VM in the state as it had found it, and listed in `prox-ops:adopted` what no update may
 * change. Such a cluster gets no change until one `adopt` has ended that mode (driver/migrations). Only a node that a run has left
 * unfinished is finished first, and the entries keep their effect for that.
 */

/** The nodes whose entries `adopt` has to remove. */
export function awaitingAdoption({ adopted, nodes }: StackConfig): string[] {
  return Object.entries(adopted.nodes).flatMap(([name, { keep, keepConfiguration }]) =>
    name in nodes && (keep.length > 0 || keepConfiguration) ? name : [],
  );
}

/** Undefined if no node awaits `adopt`. */
export function requestToAdopt(config: StackConfig): string | undefined {
  const names = awaitingAdoption(config);
  if (names.length === 0) return undefined;
  return (
    `This cluster gets no changes, because prox-ops 0.8 or earlier has adopted ${named(names)}. ` +
    `To finish the adoption, which restarts nothing: ${proxOps('adopt')}`
  );
}

interface PlannedChange {
  name: string;
  action: string;
  from: string | undefined;
  to: string;
}

/**
 * Why a plan must not run before `adopt`. Undefined if it only finishes nodes, and sends no configuration to a machine that stays.
 * @param halfReplaced the unfinished nodes whose replacement is in the state.
 */
export function obstacleOfAdoption(
  config: StackConfig,
  changes: PlannedChange[],
  { unfinished, halfReplaced }: Record<'unfinished' | 'halfReplaced', string[]>,
): string | undefined {
  const request = requestToAdopt(config);
  if (request === undefined || unfinished.length === 0) return request;
  const finishes = ({ name, action, from = '', to }: PlannedChange): boolean =>
    ['finish', 'add', 'remove'].includes(action) ||
    (action === 'replace' && halfReplaced.includes(name)) ||
    (action === 'upgrade' && readsNewForm(from) === readsNewForm(to));
  const own = changes.filter(({ name }) => unfinished.includes(name));
  if (own.length === changes.length && own.every(finishes)) return undefined;
  const first = own.every(finishes) ? `To finish that: ${proxOps('roll')}` : `To end that: ${proxOps('abort')}`;
  return `An earlier run has left ${named(unfinished)} unfinished. ${first}\n${request}`;
}

/** What a template of an earlier state keeps until it is replaced. */
export type EarlierTemplate = Omit<AdoptedTemplate, 'image'>;

/**
 * The release of a template and a digest of its schematic's content, because only the image factory knows the schematic's
 * id. A change of either, or of the bus of its disk, replaces an adopted template.
 */
export function templateImage(config: StackConfig, slot: Slot, variant: Variant): string {
  const hosts = config.proxmox.hosts.map(({ name }) => name);
  const otherBus = hosts.filter((host) => templateDiskSlot(config, { host, variant }) !== 'scsi0');
  return [bootImage(config, slot, variant), ...(otherBus.length > 0 ? [jsonDigest(otherBus)] : [])].join('-');
}

function bootImage(config: StackConfig, slot: Slot, variant: Variant): string {
  // Only where they are set, because stack files have the digests of earlier releases.
  const further = [
    ownImageOf(config, { slot, variant })?.installer ?? [],
    hasSecureBoot(config, variant) ? 'Secure Boot' : [],
    sortedEntries(config.talos.customization?.[variant]),
  ].flat();
  const content = [[...variantExtensions(config, variant)].sort(), config.talos.kernelArgs[variant] ?? [], ...further];
  return `${config.releases[slot]?.talos ?? 'none'}-${jsonDigest(content)}`;
}

/** The same for a node, with its boot configuration, its devices and its place. */
export function nodeImage(config: StackConfig, node: NodeConfig): string {
  const slot = node.release ?? config.releases.active;
  const parts = [bootImage(config, slot, node.variant), bootConfiguration(config, node), optionalDevices(config, node)];
  // A new Kubernetes is part of the machine configuration, and a node without a VM has no other way to get it.
  const place = node.metal ? `metal/${config.releases[slot]?.kubernetes}` : `${node.host}/${node.vmId}`;
  return `${parts.filter((part) => part !== undefined).join('-')}@${place}`;
}

/** A VM keeps its configuration until it is replaced, and a machine without a VM until its next release or boot patch. */
export function keepsAdoptedConfiguration(config: StackConfig, name: string): boolean {
  const [entry, node] = [config.adopted.nodes[name], config.nodes[name]];
  if (!entry?.keepConfiguration || !node) return false;
  return !node.metal || entry.image === nodeImage(config, node);
}

export function foundVmName({ adopted }: StackConfig, name: string): string | undefined {
  return adopted.nodes[name]?.vmName;
}

/** The input of a node's machine configuration that has its text. */
const CONFIGURATION_TEXT = 'machineConfigurationInput';

/** The inputs that the state still has as they were found. A new image must show in the description, as on any VM. */
export function keptProperties(config: StackConfig, name: string): string[] {
  const [entry, node] = [config.adopted.nodes[name], config.nodes[name]];
  if (!entry || !node) return [];
  const [was, is] = [entry.image, nodeImage(config, node)].map((image) => image.replace(/@.*/, ''));
  const ofVm = entry.keep.filter((property) => property !== 'description' || was === is);
  return keepsAdoptedConfiguration(config, name) ? [...ofVm, CONFIGURATION_TEXT] : ofVm;
}

/** @param key `a-thor-gpu`: slot, host, variant. */
export function foundTemplate(
  config: StackConfig,
  key: string,
  slot: Slot,
  variant: Variant,
): EarlierTemplate | undefined {
  const entry = config.adopted.templates[key];
  return entry && entry.image === templateImage(config, slot, variant) ? entry : undefined;
}
