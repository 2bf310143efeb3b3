import type { Step } from './draw';
import { NAMED_ADOPTED } from './namedAdopted';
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
  'an unknown option and a removed mapping': [
    [
      { does: 'in Proxmox', what: 'unknown', seed: 2019413292 },
      { does: 'in Proxmox', what: 'mapping-remove', seed: 541640995 },
      { does: 'whole run', seed: 1582151879 },
      { does: 'settle', seed: 1744888909 },
      { does: 'replace', seed: 1323418541 },
      { does: 'settle', seed: 1593868256 },
    ],
    { system: 'local-lvm', data: 'local-lvm' },
  ],
  'a protected VM and an unused disk': [
    [
      { does: 'in Proxmox', what: 'protect', seed: 1140244532 },
      { does: 'in Proxmox', what: 'unused-disk', seed: 1397239355 },
      { does: 'settle', seed: 2105904303 },
    ],
    { system: 'ceph', data: 'local-lvm' },
  ],
  'a cloned and a deleted holder': [
    [
      { does: 'in Proxmox', what: 'holder-start', seed: 543493405 },
      { does: 'in Proxmox', what: 'holder-delete', seed: 1281788511 },
      { does: 'killed run', seed: 860563901 },
      { does: 'settle', seed: 474478060 },
      { does: 'replace', seed: 567768957 },
      { does: 'settle', seed: 1250430475 },
    ],
    { system: 'ceph', data: 'ceph' },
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
  'a deleted image and a new template': [
    [
      { does: 'in Proxmox', what: 'image-delete', seed: 2105701360 },
      { does: 'edit', kinds: ['Kubernetes patch'], seed: 879257396 },
      { does: 'replace', seed: 782524887 },
      { does: 'settle', seed: 47395641 },
    ],
    { system: 'local-lvm', data: 'local-lvm' },
  ],
  'a disabled storage and a VM that became a template': [
    [
      { does: 'in Proxmox', what: 'storage-disable', seed: 540693319 },
      { does: 'in Proxmox', what: 'convert', seed: 1194924692 },
      { does: 'settle', seed: 1985594900 },
    ],
    { system: 'ceph', data: 'local-lvm' },
  ],
  'a deleted holder and a detached data disk': [
    [
      { does: 'in Proxmox', what: 'holder-delete', seed: 975860506 },
      { does: 'in Proxmox', what: 'detach-data-disk', seed: 1316164601 },
      { does: 'settle', seed: 1252679416 },
    ],
    { system: 'ceph', data: 'ceph' },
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
  'a VM that was deleted while its storage was removed': [
    [
      { does: 'in Proxmox', what: 'storage-remove', seed: 1104219367 },
      { does: 'in Proxmox', what: 'delete', seed: 1025624294 },
      { does: 'settle', seed: 1251862767 },
    ],
    { system: 'ceph', data: 'local-lvm' },
  ],
  'a clone that has started with its host': [
    [
      { does: 'in Proxmox', what: 'clone', seed: 691346594 },
      { does: 'in Proxmox', what: 'host-reboot', seed: 787134545 },
      { does: 'replace', seed: 2029553458 },
      { does: 'settle', seed: 1 },
      { does: 'replace', seed: 2029553458 },
    ],
    { system: 'ceph', data: 'local-lvm' },
  ],
  'a VM that became a template, and another host': [
    [
      { does: 'in Proxmox', what: 'convert', seed: 2052876131 },
      { does: 'edit', kinds: ['host'], seed: 1640206849 },
      { does: 'settle', seed: 1690795802 },
    ],
    { system: 'ceph', data: 'ceph' },
  ],
  'a migrated template whose host is removed': [
    [
      { does: 'in Proxmox', what: 'template-migrate', seed: 1849474625 },
      { does: 'in Proxmox', what: 'host-remove', seed: 1177349738 },
      { does: 'settle', seed: 560897373 },
    ],
    { system: 'ceph', data: 'ceph' },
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
  'a node with an unused disk is converted to a template': [
    [
      { does: 'in Proxmox', what: 'unused-disk', seed: 1360275366 },
      { does: 'in Proxmox', what: 'convert', seed: 1733391782 },
      { does: 'settle', seed: 1815328844 },
    ],
    { system: 'local-lvm', data: 'local-lvm' },
  ],
  'a protected node is converted to a template': [
    [
      { does: 'in Proxmox', what: 'protect', seed: 1733391782 },
      { does: 'in Proxmox', what: 'convert', seed: 1733391782 },
      { does: 'settle', seed: 1 },
    ],
    { system: 'local-lvm', data: 'local-lvm' },
  ],
  'a backup is restored over a node that should get another host': [
    [
      { does: 'in Proxmox', what: 'restore-data-disk', seed: 1815999233 },
      { does: 'edit', kinds: ['host'], seed: 288215275 },
      { does: 'settle', seed: 462738173 },
    ],
    { system: 'ceph', data: 'local-lvm' },
  ],
  'a control plane is restored after a run was killed in the moment of its deletion': [
    [
      { does: 'trap', what: 'restored VM', seed: 2024358256 },
      { does: 'settle', seed: 1 },
    ],
    { system: 'ceph', data: 'ceph' },
  ],
  'a host is lost while an edit waits for every node': [
    [
      { does: 'in Proxmox', what: 'host-remove', seed: 1698588258 },
      { does: 'edit', kinds: ['extension'], seed: 1802396112 },
      { does: 'settle', seed: 1806058592 },
    ],
    { system: 'ceph', data: 'local-lvm' },
  ],
  'a replacement would lose a device that was added by hand': [
    [
      { does: 'in Proxmox', what: 'mapping-remove', seed: 51795259 },
      { does: 'in Proxmox', what: 'resize-system-disk', seed: 1865656719 },
      { does: 'edit', kinds: ['address'], seed: 1835339819 },
      { does: 'settle', seed: 330404085 },
    ],
    { system: 'ceph', data: 'ceph' },
  ],
  'the disk of a template is moved without deleting its source, and then refreshed': [
    [
      { does: 'in Proxmox', what: 'template-unused-disk', seed: 121938289 },
      { does: 'refresh', seed: 1 },
      { does: 'settle', seed: 1 },
    ],
    { system: 'ceph', data: 'ceph' },
  ],
  'a converted node whose holder was deleted': [
    [
      { does: 'in Proxmox', what: 'holder-delete', seed: 2119863753 },
      { does: 'in Proxmox', what: 'convert', seed: 1589004317 },
      { does: 'edit', kinds: ['system disk'], seed: 2040531561 },
      { does: 'settle', seed: 1288895205 },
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
  'a started clone of a control plane, which is then converted': [
    [
      { does: 'in Proxmox', what: 'clone-start', seed: 1653289124 },
      { does: 'in Proxmox', what: 'convert', seed: 1898813774 },
      { does: 'refresh', seed: 73284769 },
      { does: 'settle', seed: 697924591 },
    ],
    { system: 'ceph', data: 'ceph' },
  ],
  'a template without a disk, which pulumi refresh has read': [
    [
      { does: 'in Proxmox', what: 'template-disk', seed: 654739476 },
      { does: 'refresh', seed: 1659810188 },
      { does: 'edit', kinds: ['address'], seed: 1145085902 },
      { does: 'whole run', seed: 1233115914 },
      { does: 'settle', seed: 863356803 },
      { does: 'replace', seed: 1343473114 },
      { does: 'settle', seed: 515036795 },
    ],
    { system: 'ceph', data: 'ceph' },
  ],
  'a rolled back control plane whose disk has grown': [
    [
      { does: 'in Proxmox', what: 'resize-system-disk', seed: 437809812 },
      { does: 'in Proxmox', what: 'rollback', seed: 76749624 },
      { does: 'edit', kinds: ['memory'], seed: 1155972646 },
      { does: 'killed run', seed: 1426627820 },
      { does: 'settle', seed: 1865348200 },
    ],
    { system: 'ceph', data: 'ceph' },
  ],
  'a data disk that is attached again, and a grown system disk': [
    [
      { does: 'in Proxmox', what: 'resize-system-disk', seed: 975900505 },
      { does: 'in Proxmox', what: 'detach-data-disk', seed: 1744100179 },
      { does: 'edit', kinds: ['data disk'], seed: 2125709307 },
      { does: 'settle', seed: 750867487 },
    ],
    { system: 'ceph', data: 'ceph' },
  ],
  'a converted node with an unused disk': [
    [
      { does: 'in Proxmox', what: 'unused-disk', seed: 1697681989 },
      { does: 'in Proxmox', what: 'convert', seed: 798858427 },
      { does: 'replace', seed: 235265531 },
      { does: 'settle', seed: 1425969399 },
    ],
    { system: 'local-lvm', data: 'local-lvm' },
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
  ...NAMED_ADOPTED,
  ...NAMED_WAYS_OUT,
};
