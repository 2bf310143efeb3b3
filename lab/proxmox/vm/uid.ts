import { refusal } from '../errors.js';
import type { Site } from '../site.js';
import type { Backup, Config, Vm } from './model.js';

/* Proxmox VE 9.3 gives each guest a uid, which is a part of its option `meta`. */

function uidOf({ meta = '' }: Config): string | undefined {
  return /(?:^|,)uid=(\w+)/.exec(meta)?.[1];
}

function withUid(config: Config, uid: string): Config {
  const others = (config.meta ?? '').split(',').filter((part) => part !== '' && !part.startsWith('uid='));
  return { ...config, meta: [...others, `uid=${uid}`].join(',') };
}

/** The configuration of a new VM or a clone. */
export function withNewUid({ world }: Site, { generation }: Vm, config: Config): Config {
  if (world.inventory.release === '8.4') return config;
  const letters = String(generation).replaceAll(/\d/g, (digit) => 'abcdefghij'.charAt(Number(digit)));
  return withUid(config, letters.padStart(20, 'z'));
}

/** An overwritten VM keeps its uid. A new one takes that of the backup, unless another guest has it. */
export function withRestoredUid(site: Site, vm: Vm, config: Config, unique: boolean): Config {
  const [own, saved] = [uidOf(vm.config), uidOf(config)];
  if (own !== undefined) return withUid(config, own);
  const isFree = saved !== undefined && site.vms.all().every((other) => uidOf(other.config) !== saved);
  return isFree && !unique ? config : withNewUid(site, vm, config);
}

/** @throws PveError if the backup is of another guest, such as the one that had this id before. */
export function assertSameGuest(backup: Backup, vm: Vm): void {
  const [saved, own] = [uidOf(backup.config), uidOf(vm.config)];
  if (saved === undefined || own === undefined || saved === own) return;
  throw refusal(
    `backup belongs to another guest: its uid '${saved}' differs from uid '${own}' of the existing VM ${vm.vmid} - ` +
      "use 'allow-identity-mismatch' to overwrite the VM anyway",
  );
}
