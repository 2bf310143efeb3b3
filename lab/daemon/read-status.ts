import type { Composition } from './compose.js';
import type { LabRecord } from './record.js';
import type { LabStatus } from './status.js';

export function labStatus(record: LabRecord, parts: Composition): LabStatus {
  const { name, pid, base, dir: directory, started } = record;
  const { world, board, monitor, kubernetes } = parts;
  const vms = board.vms().map((vm) => asConfigured(vm, parts));
  const machines = board.machines();
  const { armed, holds, complete, invariants } = monitor.current();
  return {
    name,
    pid,
    base,
    directory,
    started,
    hosts: world.inventory.hosts.map((host) => ({
      name: host.name,
      address: host.address,
      online: !world.faults.has('host-offline', host.name),
      vms: vms.filter((vm) => vm.host === host.name).length,
    })),
    vms,
    machines,
    etcd: board.etcd(),
    kubernetes: {
      reachable: board.kubernetesReachable,
      nodes: machines.map(({ node }) => ({ name: node, ready: kubernetes.nodeReady(node) })),
    },
    linstor: board.linstor(),
    faults: world.faults.list(),
    failures: board.failures(),
    monitor: {
      armed,
      holds,
      complete,
      violations: invariants.reduce((sum, { violations }) => sum + violations.length, 0),
    },
  };
}

/** Replaces the values from the VM's creation with its current ones. */
function asConfigured(vm: LabStatus['vms'][number], { proxmox }: Composition): LabStatus['vms'][number] {
  const hardware = proxmox.hardware(vm.vmid);
  const template = proxmox.site.vms.find(vm.vmid)?.config.template === '1';
  return hardware ? { ...vm, name: hardware.name, host: hardware.host, uuid: hardware.uuid, template } : vm;
}
