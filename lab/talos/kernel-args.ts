import type { Hardware } from '../world/world.js';
import type { MachineConfiguration } from './configuration.js';
import type { InstalledSystem } from './disk.js';
import type { ImageFactory } from './factory/image-factory.js';
import { atLeast } from './factory/version.js';

/** What decides how a machine boots. */
export interface Booted {
  system: InstalledSystem;
  configuration: Pick<MachineConfiguration, 'v1alpha1'> | undefined;
  guest: { hardware: Pick<Hardware, 'nics' | 'uefi'> };
  fleet: { images: Pick<ImageFactory, 'kernelArgsOf'> };
}

/** The values of `net.ifnames` after Talos has added arguments to those of a platform. The lab needs no other argument. */
function ifnames({ platform }: InstalledSystem, args: string[]): string[] {
  let values = platform === 'metal' ? [] : ['0'];
  for (const [name, value] of args.map((argument) => argument.split('='))) {
    if (name === 'net.ifnames') values = [...values, value ?? ''];
    if (name === '-net.ifnames') values = values.filter((one) => value !== undefined && one !== value);
  }
  return values;
}

function running({ system, fleet }: Booted): string[] {
  return system.ifnames ?? ifnames(system, fleet.images.kernelArgsOf(system.schematic));
}

/** In the order of the NICs. Proxmox puts net0 into the PCI slot 18, with either machine type. */
export function nicNames(boot: Booted): string[] {
  const isPredictable = running(boot).at(-1) !== '0';
  return boot.guest.hardware.nics.map(({ slot }, index) =>
    isPredictable ? `ens${18 + Number(slot.slice('net'.length))}` : `eth${index}`,
  );
}

/** What an installer leaves on the disk. Only systemd-boot, and GRUB on request, boot with the arguments of its image. */
export function afterUpgrade(boot: Booted, image: InstalledSystem): InstalledSystem {
  const { system, configuration, guest } = boot;
  const { grubUseUKICmdline, extraKernelArgs = [] } = configuration?.v1alpha1.machine?.install ?? {};
  // The keys are in the firmware.
  const next = { ...image, ...(system.secureBoot && { secureBoot: system.secureBoot }) };
  if (guest.hardware.uefi === true || grubUseUKICmdline === true) return next;
  // The lifecycle service of Talos 1.13 does not pass the arguments of the configuration to the installer.
  const extra = atLeast(system.version, 1, 13) ? [] : extraKernelArgs;
  const preserved = running(boot).slice(0, 1);
  return { ...next, platform: system.platform, ifnames: [...ifnames(system, extra), ...preserved] };
}
