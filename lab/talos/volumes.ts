import { createHash, randomUUID } from 'node:crypto';
import type { VirtualDisk } from '../world/world.js';
import type { ConfiguredKey, ConfiguredVolume, MachineConfiguration } from './configuration.js';
import type { Boot } from './context.js';
import { atLeast } from './factory/version.js';

/** What is on a partition. `slots` has a digest of each LUKS key, and is empty without encryption. */
interface Partition {
  filesystem: string;
  slots: Record<number, string>;
}

/** The part of a disk's contents that this file owns. */
interface Contents {
  partitions?: Record<string, Partition>;
  /** META: the keys that a boot tries on STATE, before it has a configuration. */
  stateKeys?: ConfiguredKey[];
  /** STATE: a part of every key with lockToState. */
  salt?: string;
}

const KINDS = ['kms', 'nodeID', 'static', 'tpm'] as const;

/** The volumes of one boot. Talos formats an empty partition, never converts one, and leaves an open volume alone. */
export class Volumes {
  /** The fields of each VolumeStatus that depend on the partition. One with `errorMessage` has failed. */
  readonly statuses = new Map<string, Record<string, unknown>>();

  constructor(private readonly boot: Pick<Boot, 'guest' | 'system' | 'fleet' | 'disk'>) {}

  /** @returns whether the machine can read its configuration. */
  openState(): boolean {
    this.open(this.stateOfMeta());
    return this.isOpen('STATE');
  }

  isOpen(id: string): boolean {
    const status = this.statuses.get(id);
    return status !== undefined && !('errorMessage' in status);
  }

  /** Call with the active configuration, also during a trial. */
  follow({ volumes }: MachineConfiguration): void {
    for (const id of this.statuses.keys()) if (!volumes.some((volume) => volume.id === id)) this.statuses.delete(id);
    for (const volume of volumes) {
      if (!this.isOpen(volume.id)) this.open(volume);
      if (volume.id === 'STATE' && this.reachesMeta(volume)) this.system.stateKeys = volume.keys;
    }
  }

  /** What does not fit the disks in the next two boots with this configuration. The first one copies its keys of STATE to META. */
  errorsWith({ volumes }: MachineConfiguration): string[] {
    const tried = volumes.filter((volume) => volume.id !== 'STATE' || this.reachesMeta(volume));
    const errors = [this.stateOfMeta(), ...tried].flatMap((volume) => {
      const found = this.partitionsFor(volume)?.[volume.id];
      const error = found && this.mismatch(volume, found);
      return error === undefined ? [] : `${volume.id}: ${error}`;
    });
    return [...new Set(errors)];
  }

  /** Talos 1.10 never removes the keys. */
  private reachesMeta({ keys }: ConfiguredVolume): boolean {
    return keys.length > 0 || atLeast(this.boot.system.version, 1, 11);
  }

  /** Talos tries STATE without keys before it has read META. So a plain one opens, and stays plain. */
  private stateOfMeta(): ConfiguredVolume {
    const found = this.system.partitions?.['STATE'];
    const isPlain = found !== undefined && Object.keys(found.slots).length === 0;
    return { id: 'STATE', filesystem: 'xfs', keys: isPlain ? [] : (this.system.stateKeys ?? []) };
  }

  private open(volume: ConfiguredVolume): void {
    const { id, filesystem, keys } = volume;
    const partitions = this.partitionsFor(volume);
    if (!partitions) return;
    const wanted = { filesystem, slots: Object.fromEntries(keys.map((key) => [key.slot, this.digest(key)])) };
    const found = partitions[id] ?? wanted;
    const errorMessage = this.mismatch(volume, found);
    if (errorMessage !== undefined) return void this.statuses.set(id, { phase: 'failed', errorMessage });
    const used = this.openingKey(volume, found);
    // With one key that fits, Talos writes the other configured ones and removes the rest.
    partitions[id] = wanted;
    const kinds = KINDS.filter((kind) => keys.some((key) => key[kind]));
    const namesKey = used && atLeast(this.boot.system.version, 1, 12);
    this.statuses.set(id, {
      filesystem,
      ...(used && { encryptionProvider: 'luks2', configuredEncryptionKeys: kinds }),
      ...(namesKey && { encryptionSlot: used.slot, ...(used.lockToState && { encryptionLockedToState: true }) }),
    });
  }

  private mismatch(volume: ConfiguredVolume, found: Partition): string | undefined {
    const [isLuks, wantsLuks] = [Object.keys(found.slots).length > 0, volume.keys.length > 0];
    if (wantsLuks && !isLuks) return `block dev type mismatch: ${found.filesystem} != luks`;
    if (wantsLuks && !this.openingKey(volume, found))
      return 'error opening encrypted volume: no handlers available to get encryption keys from';
    const seen = isLuks && !wantsLuks ? 'luks' : found.filesystem;
    return seen === volume.filesystem ? undefined : `filesystem type mismatch: ${seen} != ${volume.filesystem}`;
  }

  private openingKey({ keys }: ConfiguredVolume, { slots }: Partition): ConfiguredKey | undefined {
    return keys.toSorted((a, b) => a.slot - b.slot).find((key) => slots[key.slot] === this.digest(key));
  }

  private digest(key: ConfiguredKey): string {
    const { uuid, generation } = this.boot.guest.hardware;
    const salt = key.lockToState ? (this.system.salt ??= randomUUID()) : '';
    const parts = [key.static?.passphrase, key.nodeID && uuid, key.tpm && generation, key.kms && 'kms', salt];
    return createHash('sha256').update(JSON.stringify(parts)).digest('hex');
  }

  /** Every user volume of the lab is on the first data disk. */
  private partitionsFor({ id }: ConfiguredVolume): Contents['partitions'] {
    const { guest, fleet } = this.boot;
    if (!id.startsWith('u-')) return (this.system.partitions ??= {});
    const data = fleet.world.faults.has('data-disk-missing', guest.node) ? undefined : guest.hardware.disks[1];
    return data && (contentsOf(data).partitions ??= {});
  }

  private get system(): Contents {
    return contentsOf(this.boot.disk.disk);
  }
}

function contentsOf({ content }: VirtualDisk): Contents {
  return content.state;
}
