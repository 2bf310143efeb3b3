import { onlyVms } from '../nodes/metal';
import { hasPredictableNames, PREDICTABLE_NAMES } from '../values/nicNames';
import { Problem } from '../problem';
import { listOf, valueAt } from '../reading/values';
import type { StackConfig } from '../schema';
import { receivedPatches, type PatchWithNodes } from './receivers';

const EXTRA_ARGUMENTS = ['machine', 'install', 'extraKernelArgs'];
/** The names that udev gives to the NICs of Proxmox, in the PCI slots from 18 on. */
const BY_SLOT = /(?<![\w-])en(?:p[06])?s(?:1[89]|2[0-3])(?![\w-])/;

/** Patches that count on kernel arguments which the image of a new VM does not have. */
export function missingKernelArguments(config: StackConfig): Problem[] {
  return receivedPatches(onlyVms(config)).flatMap((received) =>
    [...new Set(received.nodes.map(([, { variant }]) => variant))].flatMap((variant) => {
      const inImage = config.talos.kernelArgs[variant] ?? [];
      const key = `talos.kernelArgs.${variant}`;
      return [...onlyForInstaller(received, inImage, key), ...absentName(received, inImage, key)];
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

function absentName({ at, patch }: PatchWithNodes, inImage: string[], key: string): Problem[] {
  const [name] = BY_SLOT.exec(JSON.stringify(patch)) ?? [];
  if (name === undefined || hasPredictableNames(inImage)) return [];
  const text = `This patch names the NIC ${name}, but a new VM calls its NICs eth0, eth1 and so on. Add ${PREDICTABLE_NAMES} to ${key}, or select the NIC by its MAC.`;
  return [new Problem(at, 'the name of a NIC that a new VM has', name, text)];
}
