import { riskyChanges, takesEffect } from '@prox-ops/operations/methods/settings/differences';
import { named } from '@prox-ops/operations/runtime/words';
import { documentsOf } from '@prox-ops/operations/talosForm/documents';
import type { OptionDifference, VmDifference } from '@prox-ops/operations/vmOptions/vmDifferences';
import { optionFamily } from '@prox-ops/operations/vmOptions/optionTable';
import { mapping, withValueAt, type Mapping } from '../../../config/reading/values';
import type { StackConfig } from '../../../config/schema';
import { validate, inspectConfig } from '../../../config/validate';
import { isSecret } from '../../../config/values/secrets';
import { SET_BY_UPDATE } from '../../engine/vms/describedVm';
import { differenceOf } from '../../plan/machines/configuration';
import { rewrittenKinds } from '../../plan/machines/newForm';
import { type Plaintexts, withPlaintexts } from '../../engine/access/stackSecrets';
import type { MachineDifference } from '../../plan/rollPlan';
import { settingChanges } from '@prox-ops/operations/talosForm/valueChanges';
import { HIDDEN } from '../../plan/machines/shown';
import { compareVm, argumentsToKeep, isProtected } from '../../plan/machines/vm';
import { nextConfiguration, withPatches } from './composePatches';
import { plannedPairs, type Pair } from './pairing';
import { macsOf } from '@prox-ops/operations/vmOptions/nicNames';
import { byOwner, nodePathInStackFile } from './sharing';

export interface ClusterDescription {
  /** The sections of the stack file. */
  raw: Mapping;
  plaintexts: Plaintexts;
  /** As the program gets it. It has secrets. */
  config: StackConfig;
  /** What the first replacement of each node changes. */
  differences: (OptionDifference & MachineDifference)[];
  /** The nodes that the unedited stack file would drain or reboot, as sentences. They prevent the adoption. */
  disturbed: string[];
  /** The documents of Talos 1.14 that the first edit moves into the main document. */
  rewritten: string[];
}

/**
 * Completes a stack file with all it can say about the machines, and finds what still differs as `plan` does.
 * @param secrets text of the secrets.yaml. @param check throws for a stack file that is not valid.
 */
export async function describeMachines(
  composed: Mapping,
  pairs: Pair[],
  secrets: string,
  check: (raw: Mapping) => unknown = validate,
): Promise<ClusterDescription> {
  check(composed);
  const vms = pairs.filter(({ metal }) => !metal);
  const withVms = withUnmanaged(withVmArguments(withNicOrder(withVmNames(composed, vms), vms), vms), vms);
  const { raw, plaintexts } = await withPatches(withVms, pairs, secrets);
  check(raw);
  const config = withPlaintexts(validate(raw), plaintexts);
  const differences: ClusterDescription['differences'] = [];
  const disturbed: string[] = [];
  const rewritten = new Set<string>();
  for (const [pair, plan] of plannedPairs(config, pairs)) {
    const node = plan.name;
    for (const one of pair.metal ? [] : compareVm(config, plan, pair.options)) {
      // The pair already has the mapping of a PCI address, so the device would seem to be lost.
      const mapped = one.part === 'host' ? pair.options[one.option]?.['mapping'] : undefined;
      const shown = hasSecret(one) ? { ...one, live: HIDDEN, toKeep: undefined } : one;
      differences.push({ ...shown, ...(mapped !== undefined && { next: `the mapping ${mapped}` }), node, of: 'vm' });
    }
    const next = await nextConfiguration(config, pair.node, secrets);
    disturbed.push(...whyDisturbed(pair, next));
    for (const kind of rewrittenKinds(pair.node.configuration, next)) rewritten.add(kind);
    for (const change of settingChanges(pair.node.documents, documentsOf(next)))
      differences.push({ ...differenceOf(node, change, [...plaintexts.values()]), node, of: 'configuration' });
  }
  return { raw, plaintexts, config, differences, disturbed, rewritten: [...rewritten] };
}

/** The key `vm` cannot be encrypted, so such a setting, like a text of SMBIOS, stays unmanaged. */
function hasSecret({ live = '' }: VmDifference): boolean {
  return isSecret([], live);
}

/** The first edit sends the whole rendering, so that must bring nothing along that the machine cannot take while it serves. */
function whyDisturbed({ node: { name, configuration } }: Pair, next: string): string[] {
  const settings = riskyChanges(configuration, next).flatMap((one) => (takesEffect('at once')(one) ? [] : one.name));
  if (settings.length === 0) return [];
  return [
    `The first edit would drain or reboot ${name}, because no stack file renders ${named(settings, Infinity)} as the node has it. ` +
      'Give the node the value that `talosctl gen config` writes, with talosctl edit machineconfig.',
  ];
}

/** Lists what the stack file cannot say about each VM, so that it does not count as a manual change. */
function withUnmanaged(raw: Mapping, vms: Pair[]): Mapping {
  const config = validate(raw);
  return plannedPairs(config, vms).reduce((all, [{ options }, plan]) => {
    const left = compareVm(config, plan, options).filter(
      (one) => one.isManualChange && !SET_BY_UPDATE.includes(one.option),
    );
    const settings = [...left.map(({ setting }) => setting), ...(isProtected(options) ? ['protection'] : [])];
    return settings.length === 0 ? all : mapping(withValueAt(all, ['nodes', plan.name, 'unmanaged'], settings));
  }, raw);
}

function withVmNames(raw: Mapping, vms: Pair[]): Mapping {
  const others = vms.filter(({ node, vm }) => vm.name !== node.name);
  return others.reduce((all, { node, vm }) => mapping(withValueAt(all, ['nodes', node.name, 'vmName'], vm.name)), raw);
}

/** Adds `nicOrder` to the nodes whose NICs would change places. @param raw a valid stack file. */
function withNicOrder(raw: Mapping, pairs: Pair[]): Mapping {
  return plannedPairs(validate(raw), pairs).reduce((all, [{ options }, { name, nics }]) => {
    const slotOf = ({ mac }: { mac: string }): number => macsOf(options).indexOf(mac.toLowerCase());
    const further = nics.slice(1);
    const live = further.toSorted((left, right) => slotOf(left) - slotOf(right));
    if (live.every((nic, index) => nic === further[index])) return all;
    const order = live.map(({ network = 'trunk' }) => network);
    return mapping(withValueAt(all, ['nodes', name, 'nicOrder'], order));
  }, raw);
}

/** What a new node of the same role would not have. */
const OF_ONE_VM = ['hostpcis', 'usbs', 'virtiofs', 'numas', 'smbios'];

/** Adds the provider's arguments (`vm`) with which each next VM is like the live one. @param raw a valid stack file. */
export function withVmArguments(raw: Mapping, pairs: Pair[]): Mapping {
  // Some defaults and rules depend on other arguments.
  return withMoreArguments(withMoreArguments(raw, pairs), pairs);
}

/** A data disk without a serial number keeps none, because its links in /dev/disk/by-id would change. */
function asArgument(difference: VmDifference): VmDifference {
  const { option, part, live = '' } = difference;
  return part === 'serial' && optionFamily(option) === 'diskN' ? { ...difference, live } : difference;
}

function withMoreArguments(raw: Mapping, pairs: Pair[]): Mapping {
  const config = validate(raw);
  const wanted = plannedPairs(config, pairs).map(([{ node, options }, plan]) => {
    return [
      node,
      compareVm(config, plan, options).flatMap((one) =>
        hasSecret(one) ? [] : argumentsToKeep(asArgument(one), options),
      ),
    ] as const;
  });
  const settings = [
    ...byOwner(new Map(wanted), { isOwn: ([[block = '']]) => OF_ONE_VM.includes(block), fitsWorker: () => true }),
  ].flatMap(([owner, own]) => {
    const at = nodePathInStackFile(owner) ?? (owner === 'cluster' ? ['proxmox'] : ['roles', owner]);
    return own.map(([path, value]): [string[], unknown] => [[...at, 'vm', ...path], value]);
  });
  const ifValid = (before: Mapping, more: typeof settings): Mapping | undefined => {
    const changed = more.reduce((all, one) => mapping(withValueAt(all, ...one)), before);
    return inspectConfig(changed).problems.length === 0 ? changed : undefined;
  };
  // What a rule refuses stays a difference.
  return ifValid(raw, settings) ?? settings.reduce((all, one) => ifValid(all, [one]) ?? all, raw);
}
