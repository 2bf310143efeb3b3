import { gpuProblem } from '../config/nodes/conditions';
import { OWN_CODE, resourcePolicy, stackPolicy } from './support/define';
import { nodeNameOf, nodeVms, type VmProps, vmExtensions } from './support/nodes';
import { VM } from './support/types';
import { vmArgumentsOf } from '../config/nodes/vmArguments';
import { isLeftAlone, stackFacts } from './support/facts';

export const gpuVmHardware = resourcePolicy(
  'gpu-vm-hardware',
  'A PCI device passed through by raw id, or without PCIe on q35, can be missing or another one after a restart.',
  [VM],
  ({ resource, unknowns, report }) => {
    if (isLeftAlone(resource, 'hostpcis') || isLeftAlone(resource, 'machine')) return;
    const props = resource.props as VmProps;
    const name = nodeNameOf(resource);
    const devices = unknowns.attempt(() => Array.from(props.hostpcis ?? [])) ?? [];
    const tagged = unknowns.attempt(() => props.tags?.includes('gpu') === true && props.template !== true) ?? false;
    if (devices.length === 0) {
      if (tagged)
        report(
          `${name}: The node would have no GPU, because its variant is gpu but it has no PCI mapping. ` +
            `Set nodes.${name}.pci.`,
        );
      return;
    }
    const plain = plainDevices(name);
    unknowns.attempt(() => {
      if (
        props.machine?.includes('q35') !== true &&
        (plain.length === 0 || devices.some(({ device }) => !plain.includes(device)))
      )
        report(
          `${name}: Its PCI device needs the machine type q35, but the VM has ` +
            `${props.machine ?? 'the default'}. ${OWN_CODE}`,
        );
    });
    unknowns.each(devices.entries(), ([index, device]) => {
      const at = `${name}: ${device.device ?? `hostpci${index}`}:`;
      if (device.id !== undefined && device.id !== '')
        report(
          `${at} The VM may get another device after a restart, because the raw id ${device.id} changes with ` +
            `the slot. Name a PCI mapping in nodes.${name}.pci.`,
        );
      else if (device.mapping === undefined || device.mapping === '')
        report(`${at} Proxmox cannot find this device, because it names no PCI mapping. Set nodes.${name}.pci.`);
      if (device.pcie !== true && !plain.includes(device.device))
        report(
          `${at} The device may not work in the VM, because pcie is ${String(device.pcie)} instead of true. ${OWN_CODE}`,
        );
    });
  },
);

/** Slots for which the stack file asks for plain PCI, as some integrated GPUs need it. */
function plainDevices(name: string): string[] {
  const facts = stackFacts();
  const node = facts?.nodes[name];
  const devices = (facts && node && vmArgumentsOf(facts, node).hostpcis) ?? {};
  return Object.keys(devices).filter((slot) => devices[slot]?.pcie === false);
}

export const gpuSchematic = stackPolicy(
  'gpu-schematic',
  'A GPU node whose image has no drivers becomes Ready, but its GPU workloads do not start.',
  ({ stack, settings, unknowns, report }) => {
    const { extensions = [] } = settings;
    unknowns.each(nodeVms(stack), (vm) => {
      if (vm.props.tags?.includes('gpu') !== true) return;
      const installed = vmExtensions(vm) ?? [];
      const missing = extensions.filter((pattern) => !installed.some((name) => new RegExp(pattern).test(name)));
      const problem = gpuProblem(installed);
      const instead = problem && problem.found !== 'none' ? ` (it has ${problem.found})` : '';
      for (const lacking of [
        ...(problem ? [`${problem.expected}${instead}`] : []),
        ...missing.map((pattern) => `a system extension like /${pattern}/`),
      ])
        report(
          `${vm.name}: Pods could not use its GPU, because its image lacks ${lacking}. Change prox-ops:talos.extensions.gpu.`,
          vm.resource.urn,
        );
    });
  },
);
