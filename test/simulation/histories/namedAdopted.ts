import type { Step } from './draw';
import type { Cluster } from './simulate';

/** Histories that have found a fault in a cluster that was adopted. */
export const NAMED_ADOPTED: Record<string, [Step[], Cluster]> = {
  'a lost host whose adopted VMs have other names than their nodes': [
    [
      { does: 'lost host', seed: 195637558 },
      { does: 'settle', seed: 522446535 },
      { does: 'in Proxmox', what: 'reboot', seed: 109155902 },
      { does: 'settle', seed: 1247575200 },
    ],
    { system: 'ceph', data: 'ceph', adopted: 'Terraform' },
  ],
  'a failed deletion after an adopted VM has handed over its data disk': [
    [
      { does: 'trap', what: 'id of a node', badReads: true, seed: 1146775153 },
      { does: 'settle', seed: 1434121947 },
    ],
    { system: 'local-lvm', data: 'local-lvm', adopted: 'ISO' },
  ],
  'a migrated VM is restored on a host that lacks its ISO, and LINSTOR waits for it': [
    [
      { does: 'in Proxmox', what: 'migrate', seed: 864394612 },
      { does: 'in Proxmox', what: 'uuid', seed: 571092560 },
      { does: 'settle', seed: 1367602712 },
    ],
    { system: 'ceph', data: 'ceph', adopted: 'ISO' },
  ],
  'a refresh of adopted VMs without a guest agent': [
    [
      { does: 'in Proxmox', what: 'template-unused-disk', seed: 1969373684 },
      { does: 'refresh', seed: 2013063684 },
      { does: 'settle', seed: 697574893 },
    ],
    { system: 'ceph', data: 'ceph', adopted: 'Terraform' },
  ],
  'a larger system disk on an adopted VM': [
    [
      { does: 'in Proxmox', what: 'resize-system-disk', seed: 2028781357 },
      { does: 'settle', seed: 454096927 },
    ],
    { system: 'local-lvm', data: 'local-lvm', adopted: 'Terraform' },
  ],
  'an adopted VM that is deleted with its data disk during a run': [
    [
      { does: 'trap', what: 'id of a node', seed: 1616381631 },
      { does: 'orphans', seed: 166156815 },
      { does: 'settle', seed: 1759612744 },
    ],
    { system: 'ceph', data: 'ceph', adopted: 'ISO' },
  ],
  'another address from DHCP for a node that has not joined': [
    [
      { does: 'trap', what: 'late worker', badReads: true, seed: 887754814 },
      { does: 'settle', seed: 1033920896 },
    ],
    { system: 'local-lvm', data: 'local-lvm', adopted: 'ISO' },
  ],
  'an unmarked twin of a node that uses DHCP': [
    [
      { does: 'trap', what: 'id of a node', seed: 1948222956 },
      { does: 'settle', seed: 2057734312 },
    ],
    { system: 'ceph', data: 'ceph', adopted: 'ISO' },
  ],
  'a larger system disk and a moved data disk on an adopted VM': [
    [
      { does: 'in Proxmox', what: 'resize-system-disk', seed: 329822033 },
      { does: 'in Proxmox', what: 'move-data-disk', seed: 1541139722 },
      { does: 'settle', seed: 361838573 },
    ],
    { system: 'ceph', data: 'ceph', adopted: 'Terraform' },
  ],
  'an adopted VM that returns to service after its deletion was refused': [
    [
      { does: 'trap', what: 'replacement', badReads: true, seed: 346501867 },
      { does: 'settle', seed: 1004415275 },
    ],
    { system: 'ceph', data: 'ceph', adopted: 'ISO' },
  ],
  'an adopted VM whose return to service fails after its deletion was refused': [
    [
      { does: 'trap', what: 'replacement', badReads: true, seed: 625220274 },
      { does: 'settle', seed: 1776071618 },
    ],
    { system: 'ceph', data: 'ceph', adopted: 'Terraform' },
  ],
  'another release in the slot of a linked clone that a killed run has left': [
    [
      { does: 'edit', kinds: ['Kubernetes minor'], seed: 298569147 },
      { does: 'killed run', seed: 878918629 },
      { does: 'edit', kinds: ['Talos patch'], seed: 1599401785 },
      { does: 'settle', seed: 80241725 },
    ],
    { system: 'ceph', data: 'ceph', isLarge: true, adopted: 'Terraform' },
  ],
  'a refused replacement of an adopted VM that owns its data disk': [
    [
      { does: 'trap', what: 'id of a node', badReads: true, seed: 1860739372 },
      { does: 'settle', seed: 621427924 },
    ],
    { system: 'ceph', data: 'local-lvm', adopted: 'Terraform' },
  ],
  'an adopted VM that is lost with its data disk while it is out of service': [
    [
      { does: 'second cluster', seed: 1638654572 },
      { does: 'trap', what: 'id of a node', seed: 1634978101 },
      { does: 'settle', seed: 1955789309 },
    ],
    { system: 'ceph', data: 'local-lvm', adopted: 'Terraform' },
  ],
  'a restore with new MAC addresses of a node that uses DHCP': [
    [
      { does: 'lost host', seed: 961238094 },
      { does: 'settle', seed: 904900386 },
      { does: 'in Proxmox', what: 'uuid', seed: 1897924804 },
      { does: 'settle', seed: 949277842 },
    ],
    { system: 'ceph', data: 'ceph', adopted: 'ISO' },
  ],
};
