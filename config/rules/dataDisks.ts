import { hardwareOf } from '../placement';
import { Problem } from '../problem';
import type { NodeConfig, StackConfig } from '../schema';
import { nodesOf, rule, type Rule } from './rule';
import { installDisk, vmArgumentsOf } from '../vmArguments';
import type { VmArguments } from '../shapes/vm';

type Patch = Record<string, unknown>;
type Part = Pick<StackConfig, 'talos' | 'proxmox' | 'roles' | 'nodes'>;

/** Volumes of the system that Talos finds by their label on any disk. */
const SYSTEM_VOLUMES = new Set(['EPHEMERAL', 'ETCD', 'KUBELET', 'CRI']);

/** A replaced node gets its old data disk, so nothing on it may need the old system disk, or be wiped at a start. */
export const DATA_DISK_RULES: Rule[] = [
  rule(['talos', 'proxmox', 'roles', 'nodes'], (config) =>
    patchesOfDataNodes(config).flatMap(([path, patch, nodes]) => {
      const problem = nodes
        .map((node) => trapIn(patch, vmArgumentsOf(config, node)))
        .find((trap) => trap !== undefined);
      return problem === undefined ? [] : [new Problem(path, ...problem)];
    }),
  ),
];

type Applied = [path: string[], patch: Patch, nodes: NodeConfig[]];

/** All patches, each with the nodes that get it and have a data disk. */
function patchesOfDataNodes(config: Part): Applied[] {
  const nodes = nodesOf(config).filter(([, node]) => hardwareOf(config, node).dataDisk !== undefined);
  const ofKind = (kind: string): NodeConfig[] =>
    nodes.map(([, node]) => node).filter(({ role, variant }) => ['cluster', role, variant].includes(kind));
  return [
    ...Object.entries(config.talos.patches).flatMap(([kind, patches]) =>
      applied(['talos', 'patches', kind], patches, ofKind(kind)),
    ),
    ...nodes.flatMap(([name, node]) => applied(['nodes', name, 'patches'], node.patches, [node])),
  ];
}

function applied(path: string[], patches: Patch[], nodes: NodeConfig[]): Applied[] {
  return patches.map((patch, index) => [[...path, String(index)], patch, nodes]);
}

/** @returns what was expected, and what was found. */
function trapIn(patch: Patch, vm: VmArguments): [expected: string, found: string] | undefined {
  const { kind, name, provisioning, machine } = patch as {
    kind?: string;
    name?: string;
    provisioning?: { diskSelector?: { match?: string } };
    machine?: { install?: { disk?: string } };
  };
  const selector = provisioning?.diskSelector?.match;
  if (kind === 'VolumeConfig' && SYSTEM_VOLUMES.has(name ?? '') && selector !== undefined && selector !== 'system_disk')
    return [
      `${name ?? ''} on the system disk, because a new machine would get the old one from its data disk`,
      selector,
    ];
  if (JSON.stringify(patch).includes('"lockToState":true'))
    return ['lockToState: false, because a new machine could not open its data disk', 'true'];
  if (vm.tpmState && /^(User|Raw)VolumeConfig$/.test(kind ?? '') && hasOnlyTpmKeys(patch))
    return ['a key of the kind nodeID, static or kms, because a new machine has a new TPM', 'only tpm'];
  const disk = machine?.install?.disk;
  if (disk !== undefined && disk !== installDisk(vm))
    return [`the system disk ${installDisk(vm)}, because the installer wipes the disk`, disk];
  return undefined;
}

function hasOnlyTpmKeys({ encryption }: Patch): boolean {
  const keys = (encryption as { keys?: unknown } | null | undefined)?.keys;
  return Array.isArray(keys) && keys.length > 0 && keys.every((key) => JSON.stringify(key).includes('"tpm":'));
}
