import type { Budget, Pod } from '../clients/kubernetesObjects.js';

/** A pod matches if it has any of these labels. */
type PodLabels = Readonly<Record<string, RegExp>>;

/** The objects by which a storage system is recognized in Kubernetes. */
interface StorageParts {
  /** As in its `StorageSystem`. */
  name: string;
  /** The CSI drivers whose volumes its backend checks. */
  drivers: RegExp;
  /** Its own pods. */
  pods: PodLabels;
  /** Its directories, unless it is configured otherwise. What its own pods keep there is not an application's data. */
  directories: RegExp;
  /** Pods that it binds to their node, and recreates when the node is back. */
  daemons?: PodLabels;
  /** Pods whose budget it changes after the cordon, if the data allows that. See `StorageSystem.drainHold`. */
  guardedPods?: PodLabels;
  /** The names of the budgets that it deletes once none of its volumes is attached. */
  budgetsWhileAttached?: readonly string[];
  /** The names under which it writes labels and annotations of nodes. */
  fieldManagers?: RegExp;
}

const PARTS: readonly StorageParts[] = [
  {
    name: 'LINSTOR',
    drivers: /^linstor\.csi\.linbit\.com$/,
    pods: { 'app.kubernetes.io/component': /^linstor-/ },
    directories: /^\/var\/(lib\/(drbd|linstor(\.d|-pools)?)|log\/linstor-[a-z]+|etc\/lvm)(\/|$)/,
  },
  {
    name: 'Longhorn',
    drivers: /^driver\.longhorn\.io$/,
    pods: {
      app: /^longhorn-(manager|csi-plugin|driver-deployer|ui)$/,
      'longhorn.io/component': /./,
      'longhorn.io/managed-by': /./,
      'recurring-job.longhorn.io': /./,
    },
    directories: /^\/var\/(lib\/longhorn|config\/nginx)(\/|$)/,
    daemons: { 'longhorn.io/component': /^instance-manager$/ },
    guardedPods: { 'longhorn.io/component': /^instance-manager$/ },
    budgetsWhileAttached: ['csi-attacher', 'csi-provisioner'],
    fieldManagers: /^longhorn/i,
  },
  {
    name: 'Rook-Ceph',
    drivers: /\.csi\.ceph\.com$/,
    pods: { app: /^rook-(ceph-|discover$)|^csi-(rbd|cephfs)|\.csi\.ceph\.com-(ctrl|node)plugin/ },
    directories: /^\/var\/lib\/(rook|ceph|cephcsi)(\/|$)/,
    daemons: { app: /^rook-ceph-(mon|osd|crashcollector|exporter)/ },
    guardedPods: { app: /^rook-ceph-osd$/ },
  },
  {
    name: 'Mayastor',
    drivers: /^io\.openebs\.csi-mayastor$/,
    pods: { app: /^io-engine$/ },
    directories: /^\/var\/local\/([^/]+\/)?(io-engine|mayastor)(\/|$)/,
  },
];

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
