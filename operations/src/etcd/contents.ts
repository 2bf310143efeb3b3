import { readSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { sha256Of, verifySnapshot } from './snapshot.js';
import { messageOf } from '../runtime/errors.js';
import { refusalsAbout, Refusal } from '../runtime/findings/refusal.js';
import { readBucket, type BoltFile, type Entry } from './bolt.js';
import { ended } from '../runtime/words.js';

const refusal = refusalsAbout('etcd');

/** What an etcd snapshot reveals about its cluster. Contains no secrets. */
export interface SnapshotContents {
  /** Hash of the whole file, in hexadecimal. */
  sha256: string;
  bytes: number;
  keys: number;
  /** Major and minor version of etcd, e.g. 3.6; empty if not known. */
  etcd: string;
  members: { name: string; peerUrls: string[] }[];
  /** Kubelet versions of the nodes, e.g. v1.34.1. */
  kubelets: string[];
  nodes: string[];
  namespaces: string[];
  /**
   * UID of the namespace kube-system; undefined if it does not exist. It identifies the cluster, and changes if the
   * cluster is rebuilt with an empty etcd.
   */
  uid?: string;
  /** The Kubernetes CA (PEM); undefined if it is not in the snapshot. */
  authority?: string;
}

/** kube-controller-manager publishes the CA here. ConfigMaps are not encrypted in etcd. */
const CA_KEY = '/registry/configmaps/kube-system/kube-root-ca.crt';
const NODES = '/registry/minions/';
const NAMESPACES = '/registry/namespaces/';
const SYSTEM = `${NAMESPACES}kube-system`;
const KUBELET_TAG = 0x3a;
const PEM = /-----BEGIN CERTIFICATE-----[A-Za-z0-9+/=\s]+-----END CERTIFICATE-----/;
/** The first UID in the object's metadata is its own. */
const UID = /[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}/;
/** Tag of the first field of mvccpb.KeyValue. */
const KEY_TAG = 0x0a;
/** Length of a revision: two numbers of 8 bytes and a separator. A deletion has one more byte and no value. */
const REVISION = 17;

/**
 * Verifies the checksum of a snapshot and reads it. It is read page by page, because it can have 8 GiB.
 * @throws Refusal if the snapshot is not complete.
 */
export async function readSnapshot(file: string): Promise<SnapshotContents> {
  try {
    await verifySnapshot(file);
    return await contentsAt(file);
  } catch (error) {
    if (error instanceof Refusal) throw error;
    throw refusal('etcd-snapshot-failed', {
      object: 'etcd snapshot',
      message: `The file cannot be read as an etcd snapshot: ${ended(messageOf(error))}`,
    });
  }
}

async function contentsAt(path: string): Promise<SnapshotContents> {
  const handle = await open(path);
  try {
    const { size } = await handle.stat();
    const read = (start: number, length: number): Buffer => {
      const bytes = Buffer.alloc(Math.max(0, Math.min(length, size - start)));
      readSync(handle.fd, bytes, 0, bytes.length, start);
      return bytes;
    };
    return contentsOf({ size, read }, await sha256Of(path));
  } finally {
    await handle.close();
  }
}

function contentsOf(file: BoltFile, sha256: string): SnapshotContents {
  const { latest, keys } = latestOf(readBucket(file, 'key'));
  const names = (prefix: string): string[] =>
    [...latest.keys()].flatMap((key) => (key.startsWith(prefix) ? [key.slice(prefix.length)] : [])).sort();
  const kubelets = [...latest].flatMap(([key, entry]) => (key.startsWith(NODES) ? (kubeletOf(entry) ?? []) : []));
  const authority = PEM.exec(latest.get(CA_KEY)?.toString('latin1') ?? '')?.[0];
  const uid = UID.exec(latest.get(SYSTEM)?.toString('latin1') ?? '')?.[0];
  return {
    sha256,
    bytes: file.size,
    keys,
    etcd: versionOf(file),
    members: [...readBucket(file, 'members')].map(([, value]) => memberOf(value)),
    kubelets: [...new Set(kubelets)].sort(),
    nodes: names(NODES),
    namespaces: names(NAMESPACES),
    ...(uid !== undefined && { uid }),
    ...(authority !== undefined && { authority }),
  };
}

/**
 * The latest values of the keys that we read. Entries are in the order of their revisions, so later ones replace or
 * delete earlier ones. `keys` counts all entries.
 */
function latestOf(entries: Iterable<Entry>): { latest: Map<string, Buffer>; keys: number } {
  const latest = new Map<string, Buffer>();
  let keys = 0;
  for (const [revision, entry] of entries) {
    keys++;
    const key = keyOf(entry);
    if (key !== CA_KEY && !key.startsWith(NODES) && !key.startsWith(NAMESPACES)) continue;
    if (revision.length > REVISION) latest.delete(key);
    else latest.set(key, entry.subarray(key.length));
  }
  return { latest, keys };
}

/** Kubernetes keys are shorter than 16 KiB, so their length is a varint of at most two bytes. */
function keyOf(entry: Buffer): string {
  if (entry[0] !== KEY_TAG) return '';
  const low = entry[1] ?? 0;
  const [length, start] = low < 0x80 ? [low, 2] : [(low & 0x7f) | ((entry[2] ?? 0) << 7), 3];
  return entry.subarray(start, start + length).toString();
}

/** NodeSystemInfo.kubeletVersion is field 7, stored as tag, length and text. */
function kubeletOf(entry: Buffer): string | undefined {
  for (let at = entry.indexOf(KUBELET_TAG); at >= 0; at = entry.indexOf(KUBELET_TAG, at + 1)) {
    const text = entry.subarray(at + 2, at + 2 + (entry[at + 1] ?? 0)).toString('latin1');
    if (/^v1\.\d+\.\d+[\w.+-]*$/.test(text)) return text;
  }
  return undefined;
}

/** Since etcd 3.6, the storage has its own version. Older releases only store the cluster's version. */
function versionOf(file: BoltFile): string {
  const values = (bucket: string) =>
    new Map([...readBucket(file, bucket)].map(([key, value]) => [key.toString(), value]));
  const version = values('meta').get('storageVersion') ?? values('cluster').get('clusterVersion');
  return /^\d+\.\d+/.exec(version?.toString() ?? '')?.[0] ?? '';
}

function memberOf(value: Buffer): SnapshotContents['members'][number] {
  const { name = '', peerURLs: peerUrls = [] } = JSON.parse(value.toString()) as { name?: string; peerURLs?: string[] };
  return { name, peerUrls };
}
