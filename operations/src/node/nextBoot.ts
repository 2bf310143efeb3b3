import { isDeepStrictEqual } from 'node:util';
import type { Talos } from '../clients/talos.js';
import type { TalosVolume } from '../clients/talosOutput.js';
import { volumeSettings, type VolumeKey, type VolumeSettings } from '../clients/talosVolumeSettings.js';
import { outsideSystemDisk } from '../storage/dataDisk.js';

/** A volume that works now, and that Talos will refuse when it has to open it again. */
export interface BootProblem {
  /** STATE, EPHEMERAL, or u-NAME for a user volume. */
  volume: string;
  cause: 'not-encrypted' | 'encrypted' | 'no-key' | 'filesystem';
  /** The machine does not boot. Otherwise, it boots without this volume. */
  fatal: boolean;
  /** No configuration cures it, because it would take effect only after the boot that fails. */
  needsNewDisk: boolean;
  /** The volume is not on the system disk, so a new VM does not cure it. */
  onDataDisk?: true;
  /** A clause without secrets: `STATE is not encrypted, but the machine configuration asks for encryption`. */
  message: string;
}

export type BootReader = Pick<Talos, 'volumes' | 'machineConfiguration' | 'version'>;

type Settings = Map<string, VolumeSettings>;

/**
 * What would fail if the machine booted now. Talos leaves an open volume alone, whatever its configuration says, so no
 * check of the running machine shows this.
 *
 * Talos does not report which passphrases a volume has. Those of the active configuration count as written, which is
 * true only if the machine has booted since it got them.
 * @param configuration instead of the stored one. Apply what a running machine accepts of it before the boot: STATE is
 * opened with the settings in META, and those follow the active configuration, not a staged one.
 * @throws if the machine cannot be read.
 */
export async function bootProblems(talos: BootReader, address: string, configuration?: string): Promise<BootProblem[]> {
  return problemsOfVolumes(talos, address, await talos.volumes(address), configuration);
}

/** `bootProblems`, for a caller that has read the volumes. */
export async function problemsOfVolumes(
  talos: BootReader,
  address: string,
  all: readonly TalosVolume[],
  configuration?: string,
): Promise<BootProblem[]> {
  const volumes = all.filter(({ phase, disk }) => phase === 'ready' && disk !== '');
  if (volumes.length === 0) return [];
  const active = volumeSettings(await talos.machineConfiguration(address));
  const next = volumeSettings(configuration ?? (await talos.machineConfiguration(address, 'stored')));
  const metaStays = configuration === undefined || !isDeepStrictEqual(olderState(active), olderState(next));
  const problems = volumes.flatMap((volume): BootProblem | [] => {
    // Talos opens a plain STATE before it reads META.
    const inMeta =
      volume.id === 'STATE' && volume.encryption && metaStays ? problemOf(volume, active, active) : undefined;
    if (inMeta) return { ...inMeta, needsNewDisk: olderState(active) !== undefined };
    const problem = problemOf(volume, next, active);
    return problem && outsideSystemDisk(all).includes(volume) ? { ...problem, onDataDisk: true } : (problem ?? []);
  });
  // Talos 1.10 never removes the keys of STATE from META.
  const removed = problems.find(({ volume, cause }) => volume === 'STATE' && cause === 'encrypted');
  const keepsKeys = removed && configuration === undefined && (await talos.version(address)).startsWith('v1.10.');
  return problems.filter((problem) => !(keepsKeys && problem === removed));
}

function olderState(settings: Settings): VolumeKey[] | undefined {
  const state = settings.get('STATE');
  return state?.olderForm && state.keys;
}

function problemOf(volume: TalosVolume, next: Settings, active: Settings): BootProblem | undefined {
  const { id, encryption, filesystem } = volume;
  const wanted = next.get(id);
  if (!wanted) return undefined;
  const fatal = !/^[urs]-/.test(id);
  const problem = (cause: BootProblem['cause'], is: string, asks: string): BootProblem => {
    const message = `${fatal ? id : `the volume ${id.slice(2)}`} ${is}, but the machine configuration ${asks}`;
    return { volume: id, cause, fatal, needsNewDisk: false, message };
  };
  if (!encryption && wanted.keys.length > 0) return problem('not-encrypted', 'is not encrypted', 'asks for encryption');
  if (encryption && wanted.keys.length === 0) return problem('encrypted', 'is encrypted', 'has no encryption for it');
  if (encryption && !opens(wanted.keys, encryption, active.get(id)?.keys ?? []))
    return problem('no-key', 'is encrypted', 'has none of its keys');
  if (filesystem && wanted.filesystem && filesystem !== wanted.filesystem)
    return problem('filesystem', `is formatted with ${filesystem}`, `asks for ${wanted.filesystem}`);
  return undefined;
}

/** Talos tries each key only on its own slot, and writes new keys after an old one has opened the volume. */
function opens(keys: VolumeKey[], found: NonNullable<TalosVolume['encryption']>, active: VolumeKey[]): boolean {
  // Talos lists the kind of a key even if it could not write it.
  const failed = found.unwritten.map((message) => Number(/(?:adding|updating) key slot (\d+)/.exec(message)?.[1]));
  const mayBeWritten = ({ kind, slot, lockedToState }: VolumeKey): boolean =>
    found.keys.includes(kind) &&
    !failed.includes(slot) &&
    (slot !== found.slot || lockedToState === found.lockedToState);
  const known = active.filter(mayBeWritten);
  return keys
    .filter(mayBeWritten)
    .some((key) => known.length === 0 || known.some((one) => isDeepStrictEqual(one, key)));
}
