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

/** An upgrade passes the first value of these on to the installer. */
const PRESERVED = ['net.ifnames', 'talos.auditd.disabled', 'talos.dashboard.disabled'];

const nameOf = (argument: string): string => argument.split('=')[0]!;

/** The command line after Talos has added arguments to those of a platform, or removed some with `-NAME` or `-NAME=VALUE`. */
function withArguments({ platform }: InstalledSystem, args: string[]): string[] {
  let line = [`talos.platform=${platform ?? 'nocloud'}`, ...(platform === 'metal' ? [] : ['net.ifnames=0']), 'pti=on'];
  for (const argument of args.flatMap((one) => one.split(' '))) {
    const removed = argument.startsWith('-') ? argument.slice(1) : undefined;
    line = removed ? line.filter((one) => one !== removed && nameOf(one) !== removed) : [...line, argument];
  }
  return line;
}

/** What /proc/cmdline has. */
export function commandLine({ system, fleet }: Booted): string[] {
  return system.commandLine ?? withArguments(system, fleet.images.kernelArgsOf(system.schematic));
}

/** In the order of the NICs. Proxmox puts net0 into the PCI slot 18, with either machine type. */
export function nicNames(boot: Booted): string[] {
  const isPredictable = commandLine(boot).findLast((one) => nameOf(one) === 'net.ifnames') !== 'net.ifnames=0';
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
  const preserved = PRESERVED.flatMap((name) => commandLine(boot).find((one) => nameOf(one) === name) ?? []);
  return { ...next, platform: system.platform, commandLine: [...withArguments(system, extra), ...preserved] };
}
