import { ciliumValues } from '../addOns/ciliumRelease';
import { grouped, type Problem } from '../problem';
import type { StackConfig } from '../schema';
import { masqueradingRule } from './ciliumMasquerading';
import { ciliumDisagreements, faultyCiliumRelease } from './ciliumValues';
import { disksByName } from './diskNames';
import { foreignDnsAddress, wrongNameServers } from './dnsAddress';
import { waitingExtensions } from './extensions';
import { refusedFiles } from './files';
import { closedPorts } from './firewall';
import { foreignAddresses } from './foreignAddress';
import { twoInstallDisks } from './installDisk';
import { ipvsWithoutModules } from './ipvs';
import { missingOptions, pinnedImages, quotedKubeletSettings } from './kubernetesOptions';
import { refusedKubeletLabels, refusedLabels, takenRegion } from './labels';
import { patchedMachines, type PatchedMachine } from './machine';
import { nicsOfAddOnsRule } from './nicNames';
import { unreadableDocuments, untestedTalos } from './newDocuments';
import { collidingFlags } from './newFlags';
import { addressAboveNic, lowerAddress } from './ownNetwork';
import { runtimeConfigRule } from './runtimeConfig';
import { refusedTaints } from './taints';
import { searchDomainOfDhcp } from './searchDomain';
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
    waitingExtensions,
    missingOptions,
    quotedKubeletSettings,
    collidingFlags,
    runtimeConfigRule(running),
    refusedLabels,
    refusedKubeletLabels,
    refusedTaints,
    twoInstallDisks,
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
