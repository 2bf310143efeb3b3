import type { Step } from './draw';
import type { Cluster } from './simulate';

/** The named histories in which the owner changes something in Proxmox. */
export const NAMED_IN_PROXMOX: Record<string, [Step[], Cluster]> = {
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
  'a detached system disk next to an unused disk': [
    [
      { does: 'in Proxmox', what: 'unused-disk', seed: 597872319 },
      { does: 'in Proxmox', what: 'detach-system-disk', seed: 515989277 },
      { does: 'settle', seed: 1169260494 },
    ],
    { system: 'ceph', data: 'ceph' },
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
};
