import { onlyVms } from '../nodes/metal';
import { LINK_KIND } from '../machines/nics';
import { patchesOf } from '../nodes/bootConfiguration';
import { planCluster, type NodePlan } from '../plan';
import {
  hasPredictableNames,
  isAbsentNic,
  NAME_BY_SLOT,
  presentNics,
  type VmNics,
} from '@prox-ops/operations/vmOptions/nicNames';
import { Problem } from '../problem';
import { listOf, valueAt } from '../reading/values';
import type { StackConfig } from '../schema';
import { receivedPatches, type Patch, type PatchWithNodes } from './receivers';

const EXTRA_ARGUMENTS = ['machine', 'install', 'extraKernelArgs'];

/** Patches that count on kernel arguments which the image of a new VM does not have. */
export function missingKernelArguments(config: StackConfig): Problem[] {
  const planned = planCluster(config).nodes;
  return receivedPatches(onlyVms(config)).flatMap((received) =>
    [...new Set(received.nodes.map(([, { variant }]) => variant))].flatMap((variant) => {
      const inImage = config.talos.kernelArgs[variant] ?? [];
      const key = `talos.kernelArgs.${variant}`;
      const names = new Set(received.nodes.map(([name]) => name));
      const vms = planned.filter((node) => node.variant === variant && names.has(node.name));
      return [...onlyForInstaller(received, inImage, key), ...absentName(received, vms, config, key)];
    }),
  );
}

function onlyForInstaller({ at, patch }: PatchWithNodes, inImage: string[], key: string): Problem[] {
  const missing = listOf(valueAt(patch, EXTRA_ARGUMENTS)).filter((one) => !inImage.some((other) => other === one));
  // The platform has this one already.
  if (missing.every((one) => one === 'net.ifnames=0' && !hasPredictableNames(inImage))) return [];
  // An argument may have a token, so none is shown.
  const text = `A new VM does not get these kernel arguments, because it boots an image and runs no installer. Add them to ${key}.`;
  return [new Problem([...at, ...EXTRA_ARGUMENTS], `arguments that ${key} has, too`, 'others', text)];
}

function absentName({ at, patch }: PatchWithNodes, vms: NodePlan[], config: StackConfig, key: string): Problem[] {
  const isAbsent = (name: string): boolean => vms.every((node) => lacksNic(config, node, name));
  const name = [...(NAME_BY_SLOT.exec(JSON.stringify(patch)) ?? []), ...linkNamesIn(patch)].find(isAbsent);
  if (name === undefined || !vms[0]) return [];
  const [fact, remedy] = presentNics(name, plannedNics(config, vms[0]), key);
  const text = `This patch names the NIC ${name}, but ${fact}.`;
  return [
    new Problem(at, 'the name of a NIC that a new VM has', name, text, {
      remedy: `${remedy}, or select the NIC by its MAC.`,
    }),
  ];
}

function linkNamesIn(patch: Patch): string[] {
  const ofDocument = LINK_KIND.test(String(patch['kind'])) && [
    patch['name'],
    patch['parent'],
    patch['link'],
    patch['links'],
  ];
  const names = listOf(valueAt(patch, ['machine', 'network', 'interfaces'])).flatMap((link) =>
    [['interface'], ['bond', 'interfaces'], ['bridge', 'interfaces']].map((path) => valueAt(link, path)),
  );
  return (ofDocument || names).flat().filter((name) => typeof name === 'string');
}

export function plannedNics({ talos }: StackConfig, { nics, variant }: NodePlan): VmNics {
  return { count: nics.length, isPredictable: hasPredictableNames(talos.kernelArgs[variant] ?? []) };
}

/** False if that is unknown: a device that is passed through may be a NIC, and a patch can give a NIC any name. */
export function lacksNic(config: StackConfig, node: NodePlan, name: string): boolean {
  if (node.metal || !isAbsentNic(name, plannedNics(config, node))) return false;
  const aliases = patchesOf(config, node).filter(({ kind }) => kind === 'LinkAliasConfig');
  const stem = (text: unknown): string => String(text).replace(/(%d|[\d.+]+)$/, '');
  if (aliases.some((alias) => stem(alias['name']) === stem(name))) return false;
  return node.pci.length + node.usb.length === 0 || NAME_BY_SLOT.test(name);
}
