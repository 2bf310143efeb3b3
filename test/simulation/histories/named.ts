import type { Step } from './draw';
import { NAMED_ADOPTED } from './namedAdopted';
import { NAMED_IN_PROXMOX } from './namedInProxmox';
import { NAMED_WAYS_OUT } from './namedWaysOut';
import { type Cluster, LARGE, LARGE_AND_OLD } from './simulate';

/** Histories that have found a fault. A seed would draw another one as soon as a list of edits or actions grows. */
export const NAMED: Record<string, [Step[], Cluster]> = {
  'a new Talos for a control plane whose Kubernetes update was killed': [
    [
      { does: 'edit', kinds: ['Kubernetes patch'], seed: 587981867 },
      { does: 'killed run', seed: 1387891092 },
      { does: 'edit', kinds: ['merged release'], seed: 2009878384 },
      { does: 'settle', seed: 2140245576 },
    ],
    LARGE,
  ],
  'a killed change of an address, and a partial run': [
    [
      { does: 'edit', kinds: ['Kubernetes patch', 'label', 'timeout'], seed: 29188275 },
      { does: 'settle', seed: 1294348460 },
      { does: 'edit', kinds: ['worker removed', 'address', 'address'], seed: 237144906 },
      { does: 'killed run', seed: 1164605868 },
      { does: 'edit', kinds: ['add-on', 'Talos patch'], seed: 1731756948 },
      { does: 'partial run', seed: 1792468626 },
      { does: 'killed run', seed: 796376513 },
      { does: 'settle', seed: 1948709154 },
    ],
    LARGE_AND_OLD,
  ],
  'a killed update of Kubernetes that is taken back': [
    [
      { does: 'edit', kinds: ['cores', 'control plane exchanged', 'Talos patch'], seed: 2002786187 },
      { does: 'partial run', seed: 32345475 },
      { does: 'whole run', seed: 2073667682 },
      { does: 'edit', kinds: ['Kubernetes patch'], seed: 430250758 },
      { does: 'killed run', seed: 687552659 },
      { does: 'take back', seed: 900112061 },
      { does: 'edit', kinds: ['host'], seed: 123377276 },
      { does: 'settle', seed: 853920637 },
    ],
    LARGE_AND_OLD,
  ],
  'a second cluster whose holders come before ours': [
    [
      { does: 'second cluster', seed: 1074950638 },
      { does: 'settle', seed: 1 },
    ],
    { system: 'ceph', data: 'local-lvm' },
  ],
  'a second cluster, and the advice of orphans': [
    [
      { does: 'second cluster', seed: 1 },
      { does: 'orphans', seed: 1 },
      { does: 'settle', seed: 1 },
    ],
    { system: 'ceph', data: 'local-lvm' },
  ],
  'a second cluster that takes the id of a template': [
    [
      { does: 'trap', what: 'id of a template', seed: 4 },
      { does: 'settle', seed: 1 },
    ],
    { system: 'ceph', data: 'local-lvm' },
  ],
  'a second cluster that takes the id of a node': [
    [
      { does: 'trap', what: 'id of a node', seed: 14 },
      { does: 'settle', seed: 1 },
    ],
    { system: 'ceph', data: 'local-lvm' },
  ],
  'a VM of the owner that takes the id of a template during a run': [
    [
      { does: 'trap', what: 'id of a template', seed: 1 },
      { does: 'settle', seed: 1 },
    ],
    { system: 'ceph', data: 'local-lvm' },
  ],
  'a VM of the owner with the id of a template, and a failed read': [
    [
      { does: 'trap', what: 'id of a template', badReads: true, seed: 2 },
      { does: 'settle', seed: 1 },
    ],
    { system: 'ceph', data: 'local-lvm' },
  ],
  'a VM of the owner that takes the id of a node before its new VM': [
    [
      { does: 'trap', what: 'id of a node', seed: 10 },
      { does: 'settle', seed: 1 },
    ],
    { system: 'ceph', data: 'local-lvm' },
  ],
  'an old copy of the state, in which a worker has not joined': [
    [
      { does: 'trap', what: 'old state', seed: 587369434 },
      { does: 'settle', seed: 1 },
    ],
    { system: 'ceph', data: 'local-lvm' },
  ],
  'a worker that joins late and gets the only copy of a volume': [
    [
      { does: 'trap', what: 'late worker', seed: 2 },
      { does: 'settle', seed: 1 },
    ],
    { system: 'ceph', data: 'local-lvm' },
  ],
  'a control plane that joins late': [
    [
      { does: 'trap', what: 'late control plane', seed: 3 },
      { does: 'settle', seed: 1 },
    ],
    { system: 'ceph', data: 'local-lvm' },
  ],
  'a VM that is restored after a failed replacement, and restore-disk': [
    [
      { does: 'trap', what: 'restored VM', seed: 5 },
      { does: 'settle', seed: 1 },
    ],
    { system: 'ceph', data: 'local-lvm' },
  ],
  'a restored VM with a further disk, where the state has an interrupted creation': [
    [
      { does: 'trap', what: 'restored VM', badReads: true, seed: 182830747 },
      { does: 'settle', seed: 1271664526 },
    ],
    { system: 'ceph', data: 'local-lvm' },
  ],
  'a moved data disk, and a storage that lists nothing': [
    [
      { does: 'trap', what: 'moved data disk', badReads: true, seed: 19 },
      { does: 'settle', seed: 1 },
    ],
    { system: 'ceph', data: 'local-lvm' },
  ],
  'a failed read between the last check and the deletion of a VM': [
    [
      { does: 'trap', what: 'moved data disk', badReads: true, seed: 15 },
      { does: 'settle', seed: 1 },
    ],
    { system: 'ceph', data: 'local-lvm' },
  ],
  'an unmarked twin with another address takes the id of a node that has a data disk': [
    [
      { does: 'trap', what: 'id of a node', seed: 196444328 },
      { does: 'settle', seed: 1 },
    ],
    { system: 'ceph', data: 'ceph' },
  ],
  'a control plane is restored after a run was killed in the moment of its deletion': [
    [
      { does: 'trap', what: 'restored VM', seed: 2024358256 },
      { does: 'settle', seed: 1 },
    ],
    { system: 'ceph', data: 'ceph' },
  ],
  'a removed worker that would have taken the replicas of a replaced one': [
    [
      { does: 'edit', kinds: ['control plane exchanged', 'other slot'], seed: 1259649281 },
      { does: 'edit in a run', kinds: ['merged release'], seed: 1278255507 },
      { does: 'killed run', seed: 57559235 },
      { does: 'whole run', seed: 326596469 },
      { does: 'edit', kinds: ['worker removed'], seed: 103450905 },
      { does: 'edit in a run', kinds: ['merged release', 'merged release', 'timeout'], seed: 1380040079 },
      { does: 'edit', kinds: ['Kubernetes patch', 'worker removed'], seed: 1805949126 },
      { does: 'take back', seed: 1335124980 },
      { does: 'edit', kinds: ['worker removed', 'host', 'worker removed'], seed: 1932313652 },
      { does: 'settle', seed: 1048879232 },
    ],
    LARGE,
  ],
  'a new VM that a failed read leaves without its own system disk': [
    [
      { does: 'trap', what: 'replacement', badReads: true, seed: 999412027 },
      { does: 'settle', seed: 1127302177 },
    ],
    { system: 'ceph', data: 'ceph' },
  ],
  'a control plane that joins after its run was killed, and a minor release': [
    [
      { does: 'edit', kinds: ['Talos patch'], seed: 1224904292 },
      { does: 'edit in a run', kinds: ['control plane exchanged'], seed: 2131189101 },
      { does: 'killed run', seed: 1243886230 },
      { does: 'edit', kinds: ['Talos minor'], seed: 686302615 },
      { does: 'settle', seed: 846310236 },
    ],
    LARGE,
  ],
  'a failed read of the task that stops a removed control plane': [
    [
      { does: 'trap', what: 'late control plane', badReads: true, seed: 2144588897 },
      { does: 'settle', seed: 936644438 },
    ],
    { system: 'ceph', data: 'local-lvm' },
  ],
  'the removal of the data disk of a LINSTOR satellite': [
    [
      { does: 'edit', kinds: ['data disk removed'], seed: 1242193617 },
      { does: 'settle', seed: 1339869075 },
    ],
    { system: 'ceph', data: 'local-lvm' },
  ],
  'a migrated VM, a killed run, and a minor release in a partial run': [
    [
      { does: 'by hand', what: 'migrate', seed: 914391992 },
      { does: 'edit', kinds: ['merged release', 'memory'], seed: 331771481 },
      { does: 'take back', seed: 847438528 },
      { does: 'killed run', seed: 613883269 },
      { does: 'edit', kinds: ['Talos minor'], seed: 1267836750 },
      { does: 'partial run', seed: 441243007 },
      { does: 'settle', seed: 1413322650 },
    ],
    { system: 'ceph', data: 'ceph' },
  ],
  ...NAMED_IN_PROXMOX,
  ...NAMED_ADOPTED,
  ...NAMED_WAYS_OUT,
};
