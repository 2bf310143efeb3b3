import type { Budget, Pod, Volume, VolumeClaim } from '../clients/kubernetesObjects.js';
import { STORAGE_SYSTEMS } from '../systems/storage.js';
import type { PodLabels } from './definition.js';

const PARTS = STORAGE_SYSTEMS.map(({ name, parts }) => ({ name, ...parts }));

/** Whether the pod and the directory belong to the same storage system. @param configured further directories, by system. */
export function isStorageDirectory(
  pod: Pod,
  path: string,
  configured?: ReadonlyMap<string, readonly string[]>,
): boolean {
  const isBelow = (parent: string): boolean => `${path}/`.startsWith(parent.replace(/\/*$/, '/'));
  return PARTS.some(
    ({ name, pods, directories }) =>
      hasAny(pod, pods) && (directories.test(path) || configured?.get(name)?.some(isBelow) === true),
  );
}

export function isStorageDaemon(pod: Pod): boolean {
  return PARTS.some(({ daemons }) => hasAny(pod, daemons));
}

export function isGuardedByStorage(pod: Pod): boolean {
  return PARTS.some(({ guardedPods }) => hasAny(pod, guardedPods));
}

export function isStorageServer(pod: Pod): boolean {
  return PARTS.some(({ servers }) => hasAny(pod, servers?.pods));
}

/** The pods of storage systems that a volume needs, by kind. */
export function storageServersOf(volume: NonNullable<Volume['spec']>, pods: readonly Pod[]): Pod[][] {
  return PARTS.flatMap(({ servers }) => servers?.of(volume, pods) ?? []);
}

export function isClaimOfStorage(claim: VolumeClaim): boolean {
  return PARTS.some(({ ownsClaim }) => ownsClaim?.(claim));
}

/** The CSI drivers whose attached volumes keep this budget alive; undefined for any other budget. */
export function driversKeeping({ metadata }: Budget): RegExp | undefined {
  return PARTS.find(({ budgetsWhileAttached }) => budgetsWhileAttached?.includes(metadata.name))?.drivers;
}

export function isStorageFieldManager(name: string): boolean {
  return PARTS.some(({ fieldManagers }) => fieldManagers?.test(name));
}

function hasAny({ metadata: { labels = {} } }: Pod, wanted: PodLabels = {}): boolean {
  return Object.entries(wanted).some(([label, value]) => value.test(labels[label] ?? ''));
}

/** The affinity of its volumes names the Proxmox host, and the disk belongs to another VM. */
const PROXMOX_CSI = 'csi.proxmox.sinextra.dev';

/** Drivers that keep no data on nodes, unless a volume has an affinity to one node. */
const REMOTE = [
  /^(nfs|smb|iscsi)\.csi\.k8s\.io$/,
  /^org\.democratic-csi\./,
  /^csi\.(san\.synology\.com|truenas\.io|juicefs\.com)$/,
  /^(s3\.csi\.aws\.com|ru\.yandex\.s3\.csi|ch\.ctrox\.csi\.s3-driver)$/,
];

/** Drivers that keep volumes in a volume group or a pool, never in a directory. */
const ON_DEVICES = /^(topolvm\.(io|cybozu\.com)|(local|zfs)\.csi\.openebs\.io)$/;

/** Whether a volume of the driver may be bound to one node without being on its disk. */
export function isCheckedElsewhere(driver = ''): boolean {
  return driver === PROXMOX_CSI || PARTS.some(({ drivers }) => drivers.test(driver));
}

export function isOnDevices(driver = ''): boolean {
  return ON_DEVICES.test(driver);
}

/** Whether each volume of the driver is on the disk of one node, whatever its affinity admits. */
export function isLocal(driver = ''): boolean {
  return isOnDevices(driver) || /^org\.democratic-csi\..*\b(local-hostpath|zfs-local)\b/.test(driver);
}

export function isKnownDriver(driver: string): boolean {
  return isCheckedElsewhere(driver) || isOnDevices(driver) || REMOTE.some((known) => known.test(driver));
}
