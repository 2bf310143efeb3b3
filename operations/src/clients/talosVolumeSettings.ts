import { parseAllDocuments } from 'yaml';

const KEY_KINDS = ['static', 'nodeID', 'kms', 'tpm'] as const;
/** Talos puts these before the name of a document to get the id of its volume. */
const PREFIXES: Record<string, string> = {
  VolumeConfig: '',
  UserVolumeConfig: 'u-',
  RawVolumeConfig: 'r-',
  SwapVolumeConfig: 's-',
};

/** `UserVolumeConfig data` -> `u-data` */
export function volumeIdOf(document: string): string {
  return document.replace(/^(\w+) /, (_, kind: string) => PREFIXES[kind] ?? kind);
}

/** Two equal keys open the same slot of a volume. */
export interface VolumeKey {
  slot: number;
  kind: string;
  lockedToState: boolean;
  /** A secret. */
  passphrase: string;
}

/** What a machine configuration expects to find on a volume. */
export interface VolumeSettings {
  /** Empty: the volume is not encrypted. */
  keys: VolumeKey[];
  /** The keys are in `machine.systemDiskEncryption`, which a running machine does not let anyone change. */
  olderForm?: true;
  filesystem?: string;
}

interface Encryption {
  keys?: (Partial<Record<(typeof KEY_KINDS)[number], { passphrase?: string | number }>> & {
    slot?: number;
    lockToState?: boolean;
  })[];
}

interface Document {
  kind?: string;
  name?: string;
  encryption?: Encryption;
  filesystem?: { type?: string };
  machine?: { systemDiskEncryption?: Record<string, Encryption | undefined> };
}

/** The volumes of a machine configuration, by their ids. STATE and EPHEMERAL are always among them. */
export function volumeSettings(configuration: string): Map<string, VolumeSettings> {
  const documents = parseAllDocuments(configuration).map((document) => (document.toJS() ?? {}) as Document);
  const volumes = new Map<string, VolumeSettings>();
  for (const { kind = '', name, encryption, filesystem } of documents) {
    const prefix = PREFIXES[kind];
    if (prefix === undefined) continue;
    const format = kind === 'UserVolumeConfig' && { filesystem: filesystem?.type ?? 'xfs' };
    volumes.set(`${prefix}${name}`, { keys: keysOf(encryption), ...format });
  }
  const older = documents.find(({ machine }) => machine)?.machine?.systemDiskEncryption;
  for (const id of ['STATE', 'EPHEMERAL']) {
    const keys = keysOf(older?.[id.toLowerCase()]);
    if (!volumes.get(id)?.keys.length) volumes.set(id, { keys, ...(keys.length > 0 && { olderForm: true }) });
  }
  return volumes;
}

function keysOf(encryption: Encryption | undefined): VolumeKey[] {
  return (encryption?.keys ?? []).map((key) => ({
    slot: key.slot ?? 0,
    kind: KEY_KINDS.find((kind) => key[kind]) ?? '',
    lockedToState: key.lockToState === true,
    passphrase: String(key.static?.passphrase ?? ''),
  }));
}
