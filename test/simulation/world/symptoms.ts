/** How a container has ended, such as `{ reason: 'OOMKilled', exitCode: 137 }`. */
export interface Exit {
  reason: string;
  exitCode: number;
  message?: string;
}

/**
 * A fault of one node, as the real systems show it. It lasts until it is repaired, also over a reboot and on a new VM. Nothing
 * follows from a field but what its comment says.
 */
export interface Symptoms {
  /** What stops working. `network`: the machine is unreachable. `power`: its VM is stopped once. */
  breaks?: ('kubelet' | 'etcd' | 'API server' | 'network' | 'power')[];
  /** Lines of the kernel, each after its level: `err: Out of memory: Killed process 2811 (etcd)`. */
  kernel?: string[];
  /**
   * Raw lines, by service (`etcd`, `kubelet`, `cri`, `controller-runtime`) or by static pod (`kube-apiserver`). TIME becomes the
   * time. Like those of the kernel, they were logged five times in the last minutes.
   */
  logs?: Record<string, string[]>;
  /** Talos' services with their state and last event: `{ etcd: 'Running: Health check failed: ...' }`. Talos calls them unmet. */
  services?: Record<string, string>;
  /** Talos' volumes that have failed, with their errors. */
  volumes?: Record<string, string>;
  /** Talos' diagnostics. */
  diagnostics?: { message: string; details: string[] }[];
  /** Static pods (`kube-apiserver`) and pods of a workload (`cni`) that end like this after each start. */
  exits?: Record<string, Exit>;
  /** Conditions of the Node, which replace those of the same type. */
  conditions?: { type: string; status: string; reason: string; message: string }[];
  /** Warning events of the Node, or of its pod of a workload (`pod: 'cni'`). */
  events?: { reason: string; message: string; pod?: string }[];
  /** Tasks for its VM that have failed in Proxmox: `{ qmstart: 'start failed: QEMU exited with code 1' }`. */
  tasks?: Record<string, string>;
  /** GiB of memory that its host has. */
  hostMemory?: number;
  /** The MAC address that the other machines have for its address. */
  arp?: string;
}

/** In place of a node's name. With `arp` and `breaks: ['network']`, another device has the VIP. */
export const VIP = 'VIP';
