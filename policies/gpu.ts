import { gpuProblem } from '../config/conditions';
import { resourcePolicy, stackPolicy } from './support/define';
import { nodeNameOf, nodeVms, type VmProps } from './support/nodes';
import { extensionsOf } from './support/schematics';
import { VM } from './support/types';
import { vmArgumentsOf } from '../config/vmArguments';
import { isAsFound, stackFacts } from './support/facts';

const WHERE = 'Change it in components/nodeVm.ts.';

export const gpuVmHardware = resourcePolicy(
  'gpu-vm-hardware',
  'A PCI device passed through by raw id, or without PCIe on q35, can be missing or another one after a restart.',
  [VM],
  ({ resource, unknowns, report }) => {
    // It has the devices that it was found with, and only its replacement can change them.
    if (isAsFound(resource.name)) return;
    const props = resource.props as VmProps;
    const name = nodeNameOf(resource);
    const devices = unknowns.attempt(() => Array.from(props.hostpcis ?? [])) ?? [];
    const tagged = unknowns.attempt(() => props.tags?.includes('gpu') === true && props.template !== true) ?? false;
    if (devices.length === 0 && !tagged) return;
    if (devices.length === 0)
      report(`${name}: expected a PCI mapping, because the variant is gpu, found none. Set nodes.${name}.pci.`);
    const plain = plainDevices(name);
    unknowns.attempt(() => {
      if (
        props.machine?.includes('q35') !== true &&
        (plain.length === 0 || devices.some(({ device }) => !plain.includes(device)))
      )
        report(`${name}: expected machine q35 for a PCI device, found ${props.machine ?? 'the default'}. ${WHERE}`);
    });
    unknowns.each(devices.entries(), ([index, device]) => {
      const at = `${name}: ${device.device ?? `hostpci${index}`}:`;
      if (device.id !== undefined && device.id !== '')
        report(
          `${at} expected the name of a PCI mapping, found the raw id ${device.id}, which changes with the slot. Set ` +
            `nodes.${name}.pci.`,
        );
      else if (device.mapping === undefined || device.mapping === '')
        report(`${at} expected the name of a PCI mapping, found none. Set nodes.${name}.pci.`);
      if (device.pcie !== true && !plain.includes(device.device))
        report(`${at} expected pcie: true, found ${String(device.pcie)}. ${WHERE}`);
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
  ({ stack, unknowns, report }) => {
    const { extensions = [] } = stack.getConfig<{ extensions?: string[] }>();
    unknowns.each(nodeVms(stack), (vm) => {
      if (vm.props.tags?.includes('gpu') !== true) return;
      const installed = extensionsOf(vm) ?? [];
      const missing = extensions.filter((pattern) => !installed.some((name) => new RegExp(pattern).test(name)));
      const problem = gpuProblem(installed);
      for (const { expected, found } of [
        ...(problem ? [problem] : []),
        ...missing.map((pattern) => ({ expected: `a system extension like /${pattern}/`, found: 'none' })),
      ])
        report(
          `${vm.name}: expected ${expected} in its schematic, found ${found}. Add it to prox-ops:talos.extensions.gpu.`,
          vm.resource.urn,
        );
    });
  },
  {
    config: {
      /** Patterns of further extensions that the image must have. */
      properties: { extensions: { type: 'array', items: { type: 'string' } } },
    },
  },
);
