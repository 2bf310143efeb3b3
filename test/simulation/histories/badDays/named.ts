import type { Step } from '../draw';
import type { Cluster } from '../simulate';

function powerCutInMove(write: number): [Step[], Cluster] {
  return [
    [
      { does: 'edit', kinds: ['host'], seed: 403895712 },
      { does: 'cut', what: 'power', write, seed: 561069397 },
      { does: 'settle', seed: 1908579678 },
    ],
    { system: 'ceph', data: 'ceph', adopted: 'ISO' },
  ];
}

/** Bad days whose advice named the wrong cause, or led nowhere. */
export const NAMED_BAD_DAYS: Record<string, [Step[], Cluster]> = {
  'two swapped leases, and an upgrade that waits': [
    [
      { does: 'edit', kinds: ['Talos patch'], seed: 961831954 },
      { does: 'outage', what: 'swapped addresses', seed: 2106122453 },
      { does: 'settle', seed: 642269637 },
    ],
    { system: 'local-lvm', data: 'local-lvm', adopted: 'ISO' },
  ],
  'new leases': [
    [
      { does: 'outage', what: 'new addresses', seed: 218633292 },
      { does: 'settle', seed: 647126569 },
    ],
    { system: 'local-lvm', data: 'local-lvm', adopted: 'ISO' },
  ],
  'a new lease at a reboot': [
    [
      { does: 'outage', what: 'new address after a reboot', seed: 1853885275 },
      { does: 'settle', seed: 550597016 },
    ],
    { system: 'ceph', data: 'ceph', adopted: 'ISO' },
  ],
  'a lost system disk': [
    [
      { does: 'edit', kinds: ['memory'], seed: 464868986 },
      { does: 'outage', what: 'lost system disk', seed: 834759704 },
      { does: 'settle', seed: 1189892397 },
    ],
    { system: 'ceph', data: 'local-lvm' },
  ],
  'an empty disk in the place of the system disks and a data disk that its VM owns': [
    [
      { does: 'outage', what: 'replaced disk', seed: 1259115637 },
      { does: 'settle', seed: 354813850 },
    ],
    { system: 'local-lvm', data: 'local-lvm', adopted: 'ISO' },
  ],
  'a storage that stays inactive until it gets an empty disk': [
    [
      { does: 'outage', what: 'dead storage', seed: 2107442421 },
      { does: 'settle', seed: 1710967340 },
    ],
    { system: 'ceph', data: 'local-lvm', adopted: 'ISO' },
  ],
  'a power cut that outlasts the time server': [
    [
      { does: 'outage', what: 'lost outside service', seed: 1878570075 },
      { does: 'settle', seed: 1059232764 },
    ],
    { system: 'ceph', data: 'local-lvm', adopted: 'Terraform' },
  ],
  'a power cut that damages one copy of etcd': [
    [
      { does: 'outage', what: 'corrupt etcd', seed: 955135839 },
      { does: 'settle', seed: 15422130 },
    ],
    { system: 'local-lvm', data: 'nvme', adopted: 'Terraform' },
  ],
  'a power cut that damages two copies of etcd': [
    [
      { does: 'outage', what: 'corrupt etcd', seed: 2144859672 },
      { does: 'settle', seed: 1205604909 },
    ],
    { system: 'local-lvm', data: 'local-lvm', adopted: 'ISO' },
  ],
  'the death of the NAS that has an ISO': [
    [
      { does: 'outage', what: 'missing medium', seed: 503242122 },
      { does: 'settle', seed: 2059096401 },
    ],
    { system: 'local-lvm', data: 'local-lvm', adopted: 'ISO' },
  ],
  'a failover from a host that stays off': [
    [
      { does: 'outage', what: 'host that stays off', seed: 862120511 },
      { does: 'settle', seed: 1422543814 },
    ],
    { system: 'ceph', data: 'ceph' },
  ],
  'a bridge without its uplink': [
    [
      { does: 'outage', what: 'lost uplink', seed: 2091331386 },
      { does: 'settle', seed: 880557049 },
    ],
    { system: 'ceph', data: 'ceph' },
  ],
  'a host that reboots while a data disk grows': [
    [
      { does: 'edit', kinds: ['data disk'], seed: 1423531722 },
      { does: 'cut', what: 'host', write: 1, seed: 1483826716 },
      { does: 'settle', seed: 1010416476 },
    ],
    { system: 'ceph', data: 'ceph', adopted: 'ISO' },
  ],
  'a worker that stays off in its upgrade, and blocks the others': [
    [
      { does: 'edit', kinds: ['Talos patch'], seed: 73583465 },
      { does: 'outage', what: 'stopped in a change', seed: 294253082 },
      { does: 'settle', seed: 1690700559 },
    ],
    { system: 'local-lvm', data: 'local-lvm' },
  ],
  'a quorum that is lost in a drain': [
    [
      { does: 'outage', what: 'loss in a drain', seed: 1212502475 },
      { does: 'settle', seed: 663530095 },
    ],
    { system: 'ceph', data: 'ceph', adopted: 'ISO' },
  ],
  'a connection that is lost before the resize of a new control plane': [
    [
      { does: 'edit', kinds: ['control plane exchanged'], seed: 687246016 },
      { does: 'cut', what: 'connection', write: 6, seed: 1491103832 },
      { does: 'settle', seed: 1895013411 },
    ],
    { system: 'local-lvm', data: 'local-lvm' },
  ],
  'a quorum that is lost in the clone of a new control plane': [
    [
      { does: 'edit', kinds: ['control plane exchanged'], seed: 1286258292 },
      { does: 'cut', what: 'quorum', write: 3, seed: 793661895 },
      { does: 'settle', seed: 558888940 },
    ],
    { system: 'local-lvm', data: 'nvme' },
  ],
  'a quorum that is lost while a template is imported': [
    [
      { does: 'edit', kinds: ['Talos minor'], seed: 62386904 },
      { does: 'cut', what: 'quorum', write: 1, seed: 1534403303 },
      { does: 'settle', seed: 121492144 },
    ],
    { system: 'ceph', data: 'local-lvm' },
  ],
  'a quorum that is lost before a VM becomes a template': [
    [
      { does: 'edit', kinds: ['extension'], seed: 967716578 },
      { does: 'cut', what: 'quorum', write: 2, seed: 1193279700 },
      { does: 'settle', seed: 16139015 },
    ],
    { system: 'local-lvm', data: 'nvme' },
  ],
  'a power cut in a reboot, with VMs that do not start with their hosts': [
    [
      { does: 'edit', kinds: ['data disk'], seed: 2016190434 },
      { does: 'cut', what: 'power', write: 1, seed: 923099776 },
      { does: 'settle', seed: 132730101 },
    ],
    { system: 'local-lvm', data: 'local-lvm', adopted: 'ISO' },
  ],
  'a power cut in a replacement, with VMs that do not start with their hosts': [
    [
      { does: 'cut', what: 'power', write: 20, replaces: 'worker', seed: 434389361 },
      { does: 'settle', seed: 1314460423 },
    ],
    { system: 'ceph', data: 'local-lvm', adopted: 'ISO' },
  ],
  'a host that reboots while the VM of a removed worker is deleted': [
    [
      { does: 'edit', kinds: ['worker removed'], seed: 1285241797 },
      { does: 'cut', what: 'host', write: 2, seed: 2096410258 },
      { does: 'settle', seed: 1451119759 },
    ],
    { system: 'local-lvm', data: 'nvme', adopted: 'ISO', isLarge: true },
  ],
  'a quorum that is lost before the VM of a removed control plane is deleted': [
    [
      { does: 'edit', kinds: ['control plane exchanged'], seed: 1999627245 },
      { does: 'cut', what: 'quorum', write: 1, seed: 984612159 },
      { does: 'settle', seed: 418139976 },
    ],
    { system: 'ceph', data: 'local-lvm' },
  ],
  'a connection that is lost after the shutdown of a VM that owns its data disk': [
    [
      { does: 'cut', what: 'connection', write: 2, replaces: 'worker', seed: 1008057023 },
      { does: 'settle', seed: 492252022 },
    ],
    { system: 'local-lvm', data: 'nvme', adopted: 'ISO' },
  ],
  'a dead storage with two nodes, and a label that waits': [
    [
      { does: 'edit', kinds: ['label'], seed: 1262641433 },
      { does: 'outage', what: 'dead storage', seed: 16441421 },
      { does: 'settle', seed: 1860266310 },
    ],
    { system: 'local-lvm', data: 'local-lvm', adopted: 'ISO' },
  ],
  'a worker that gets its new VM while a control plane still waits for one': [
    [
      { does: 'edit', kinds: ['Talos patch'], seed: 615720899 },
      { does: 'outage', what: 'replaced disk', seed: 2039358580 },
      { does: 'settle', seed: 123330819 },
    ],
    { system: 'local-lvm', data: 'nvme' },
  ],
  'a VM that is stopped in its reboot, and so blocks the change of another node': [
    [
      { does: 'edit', kinds: ['boot patch'], seed: 1319264897 },
      { does: 'outage', what: 'stopped in a change', seed: 1908890476 },
      { does: 'settle', seed: 1716103052 },
    ],
    { system: 'ceph', data: 'ceph' },
  ],
  'a host that reboots while an adopted worker moves to it': [
    [
      { does: 'edit', kinds: ['host'], seed: 1738053578 },
      { does: 'cut', what: 'host', write: 8, seed: 839436776 },
    ],
    { system: 'local-lvm', data: 'local-lvm', adopted: 'ISO' },
  ],
  'a host that reboots right after the start of a new VM, which does not start with it': [
    [
      { does: 'edit', kinds: ['worker added'], seed: 1110315056 },
      { does: 'cut', what: 'host', write: 11, seed: 631341198 },
      { does: 'settle', seed: 1999108299 },
    ],
    { system: 'local-lvm', data: 'local-lvm', adopted: 'ISO' },
  ],
  'a power cut while the old VM of a moved worker is deleted': powerCutInMove(7),
  'a power cut before the new VM of a moved worker has its UUID': powerCutInMove(9),
  'a power cut while the new VM of a moved worker is configured': powerCutInMove(11),
  'a VM that was deleted with its own data disk, and then a refresh': [
    [
      { does: 'in Proxmox', what: 'delete', seed: 1116642451 },
      { does: 'refresh', seed: 834973500 },
      { does: 'settle', seed: 1186963456 },
    ],
    { system: 'ceph', data: 'ceph', adopted: 'ISO' },
  ],
};
