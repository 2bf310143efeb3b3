import type { Step } from './draw';
import type { Cluster } from './simulate';

/** Histories in which the advice was missing, or led nowhere. */
export const NAMED_WAYS_OUT: Record<string, [Step[], Cluster]> = {
  'an old copy of the state that lacks a control plane': [
    [
      { does: 'trap', what: 'old state', seed: 120328835 },
      { does: 'settle', seed: 1108831665 },
    ],
    { system: 'ceph', data: 'ceph' },
  ],
  'an abort that cannot return its node, while Flux is suspended': [
    [
      { does: 'edit', kinds: ['merged release'], seed: 952885575 },
      { does: 'edit in a run', kinds: ['address', 'merged release'], seed: 866816747 },
      { does: 'killed run', seed: 2143006153 },
    ],
    { system: 'ceph', data: 'ceph', isLarge: true, adopted: 'ISO' },
  ],
  'a new minor of Kubernetes while a worker is unfinished, and another node blocks the rest': [
    [
      { does: 'edit', kinds: ['Talos patch'], seed: 425414127 },
      { does: 'edit in a run', kinds: ['host', 'other slot'], seed: 627043225 },
      { does: 'by hand', what: 'upgrade', seed: 165605408 },
      { does: 'killed run', seed: 259302669 },
      { does: 'edit', kinds: ['Kubernetes minor'], seed: 1117089873 },
      { does: 'settle', seed: 45890566 },
    ],
    { system: 'ceph', data: 'ceph', isLarge: true, adopted: 'ISO' },
  ],
  'a restore over a node whose holder was deleted': [
    [
      { does: 'in Proxmox', what: 'holder-delete', seed: 1525041480 },
      { does: 'in Proxmox', what: 'restore-data-disk', seed: 357981229 },
      { does: 'settle', seed: 1747704680 },
    ],
    { system: 'ceph', data: 'local-lvm' },
  ],
  'a start after a rollout was killed while it added a node': [
    [
      { does: 'edit', kinds: ['kubelet argument', 'Talos minor', 'Kubernetes patch'], seed: 881431716 },
      { does: 'edit', kinds: ['Talos patch', 'Kubernetes patch', 'Kubernetes patch'], seed: 1544360563 },
      { does: 'edit', kinds: ['address'], seed: 1018380156 },
      { does: 'edit', kinds: ['host', 'worker added'], seed: 1032651916 },
      { does: 'killed run', seed: 207875347 },
      { does: 'settle', seed: 1393516227 },
      { does: 'edit', kinds: ['memory', 'Talos minor', 'Kubernetes patch'], seed: 1305480202 },
      { does: 'edit', kinds: ['Talos minor', 'timeout'], seed: 334542092 },
      { does: 'edit', kinds: ['control plane exchanged'], seed: 1111054752 },
      { does: 'edit in a run', kinds: ['timeout', 'tag'], seed: 893478308 },
      { does: 'killed run', seed: 1189251264 },
      { does: 'by hand', what: 'stop', seed: 852170251 },
      { does: 'settle', seed: 134622394 },
    ],
    { system: 'ceph', data: 'ceph', isLarge: true, adopted: 'Terraform' },
  ],
  'a refresh of a VM that was renamed, and then got its name back': [
    [
      { does: 'in Proxmox', what: 'move-system-disk', seed: 415230697 },
      { does: 'in Proxmox', what: 'rename', seed: 1667494756 },
      { does: 'refresh', seed: 1337819358 },
      { does: 'settle', seed: 432438508 },
      { does: 'replace', seed: 682623094 },
      { does: 'settle', seed: 845961628 },
    ],
    { system: 'local-lvm', data: 'local-lvm' },
  ],
  'a new worker that is stopped before it has joined': [
    [
      { does: 'edit', kinds: ['worker removed', 'merged release', 'Kubernetes minor'], seed: 1956759368 },
      { does: 'edit in a run', kinds: ['worker added'], seed: 327735659 },
      { does: 'killed run', seed: 380486302 },
      { does: 'killed run', seed: 851308366 },
      { does: 'by hand', what: 'stop', seed: 1927844246 },
      { does: 'refresh', seed: 451483963 },
      { does: 'whole run', seed: 319577335 },
      { does: 'edit', kinds: ['extension', 'Kubernetes patch', 'extension'], seed: 1822858841 },
      { does: 'by hand', what: 'memory', seed: 1707055969 },
      { does: 'refresh', seed: 1995645240 },
      { does: 'edit', kinds: ['timeout', 'Kubernetes patch'], seed: 1133000759 },
      { does: 'partial run', seed: 1145155546 },
      { does: 'settle', seed: 655452343 },
    ],
    { system: 'ceph', data: 'ceph', isLarge: true, adopted: 'ISO' },
  ],
  'the removal of a stopped worker that has replicas': [
    [
      { does: 'by hand', what: 'kubelet', seed: 793467446 },
      { does: 'by hand', what: 'stop', seed: 120692540 },
      { does: 'edit', kinds: ['worker removed'], seed: 177751094 },
      { does: 'settle', seed: 669019444 },
    ],
    { system: 'ceph', data: 'ceph', isLarge: true, adopted: 'Terraform' },
  ],
  'a snapshot of a VM that owns its data disk': [
    [
      { does: 'in Proxmox', what: 'rollback', seed: 1360095503 },
      { does: 'edit', kinds: ['address'], seed: 90423651 },
      { does: 'settle', seed: 1516593565 },
    ],
    { system: 'ceph', data: 'local-lvm', adopted: 'ISO' },
  ],
  'a renamed template that only the previous release uses': [
    [
      { does: 'in Proxmox', what: 'template-rename', seed: 946831734 },
      { does: 'edit', kinds: ['Talos minor'], seed: 948333495 },
      { does: 'settle', seed: 721437829 },
    ],
    { system: 'local-lvm', data: 'local-lvm', adopted: 'ISO' },
  ],
  'another UUID of a VM that hibernates': [
    [
      { does: 'in Proxmox', what: 'uuid', seed: 1585596230 },
      { does: 'in Proxmox', what: 'hibernate', seed: 454237308 },
      { does: 'settle', seed: 439835302 },
    ],
    { system: 'ceph', data: 'local-lvm', adopted: 'ISO' },
  ],
};
