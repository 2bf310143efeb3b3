import { ciliumValues } from '../addOns/ciliumRelease';
import { grouped, type Problem } from '../problem';
import type { StackConfig } from '../schema';
import { masqueradingRule } from './ciliumMasquerading';
import { ciliumDisagreements, faultyCiliumRelease } from './ciliumValues';
import { ignoredContainerdSections } from './containerd';
import { disksByName, twoInstallDisks } from './disks';
import { foreignDnsAddress, wrongNameServers, searchDomainOfDhcp } from './dns';
import { waitingExtensions } from './extensions';
import { refusedFiles } from './files';
import { closedPorts } from './firewall';
import { foreignAddresses, addressAboveNic, lowerAddress } from './addresses';
import {
  ipvsWithoutModules,
  missingOptions,
  pinnedImages,
  quotedKubeletSettings,
  collidingFlags,
} from './kubernetesOptions';
import { refusedKubeletLabels, refusedLabels, takenRegion, refusedTaints } from './labels';
import { patchedMachines, type PatchedMachine } from './machine';
import { littleMemory } from './memory';
import { nicsOfAddOnsRule } from './nicNames';
import { unreadableDocuments, untestedTalos } from './newDocuments';
import { runtimeConfigRule } from './runtimeConfig';
import { placeholderRule, type IsMeant } from './templates';

/**
 * What `talosctl validate` accepts, and what then fails on the machines. These are no rules of the stack file, because those also stop `health`, `backup` and
 * `rollback`. @param directory of the stack file. @param cilium the settings of the running Cilium, if they are known.
 * @param running Kubernetes of the nodes that have joined. @param isMeant undefined if it is unknown what the nodes run.
 */
export function failuresOf(
  config: StackConfig,
  directory: string,
  cilium?: object,
  running: Record<string, string> = {},
  isMeant?: IsMeant,
): Problem[] {
  const machines = patchedMachines(config);
  // The file only describes the first Cilium.
  const values = cilium ? undefined : ciliumValues(config, directory);
  const rules: ((machine: PatchedMachine, all: PatchedMachine[]) => Iterable<Problem>)[] = [
    refusedFiles,
    ignoredContainerdSections,
    waitingExtensions,
    missingOptions,
    quotedKubeletSettings,
    collidingFlags,
    runtimeConfigRule(running),
    refusedLabels,
    refusedKubeletLabels,
    refusedTaints,
    twoInstallDisks,
    littleMemory,
    placeholderRule(isMeant),
    pinnedImages,
    foreignDnsAddress,
    masqueradingRule(machines, directory, values, cilium),
    nicsOfAddOnsRule(config, directory, values, Object.keys(running).length > 0),
    disksByName,
    ipvsWithoutModules,
    unreadableDocuments,
    untestedTalos,
    searchDomainOfDhcp,
    wrongNameServers,
    addressAboveNic,
    lowerAddress,
    foreignAddresses,
    closedPorts,
    takenRegion,
    (machine) => (values ? [...faultyCiliumRelease(machine), ...ciliumDisagreements(values, machine, machines)] : []),
  ];
  const ofMachine = (machine: PatchedMachine): Problem[] =>
    rules.flatMap((rule) => [...rule(machine, machines)]).map((problem) => problem.about([machine.node.name]));
  return grouped(machines.flatMap(ofMachine));
}
