import { TalosError } from '@prox-ops/operations/clients/talos';
import type { Etcd } from './etcd';
import type { Machines } from './machines';
import type { Vm } from './vm';

/* What Talos says about the etcd of one machine. Since 1.15, it has a membership status, and lists the service later. */

const SERVICE_STATES = {
  joining: 'Preparing: Running pre state',
  learner: 'Running: Health check successful',
  member: 'Running: Health check successful',
  left: 'Finished: Service finished successfully',
};

function hasMembership({ release }: Vm): boolean {
  return Number(release.talos.split('.')[1]) >= 15;
}

function phaseOf({ etcd }: Machines, { address, copyOf, generation }: Vm): ReturnType<Etcd['phaseOf']> {
  return etcd.phaseOf({ address, disk: copyOf ?? generation });
}

export function serviceState(machines: Machines, vm: Vm, service: string): string {
  const injected = machines.symptoms.get(vm.node?.name ?? '')?.services?.[service];
  if (injected !== undefined) return injected;
  if (service === 'etcd' && vm.hasOldEtcd && vm.hasCorruptEtcd)
    return 'Waiting: Error running Containerd(etcd), going to restart forever: task "etcd" failed: exit code 1';
  const waits = machines.outside.waits(vm);
  const phase = service === 'etcd' ? phaseOf(machines, vm) : 'member';
  if (service === 'etcd' && hasMembership(vm) && (waits || phase === 'joining'))
    throw new TalosError('other', 'service "etcd" is not registered on any nodes');
  return waits ? machines.outside.serviceState : SERVICE_STATES[phase];
}

export function membershipStatuses(machines: Machines, vm: Vm): { phase: string }[] {
  if (!hasMembership(vm)) throw new TalosError('not-found', 'resource "etcdmembershipstatuses" is not registered');
  if (vm.node?.role !== 'controlplane') return [];
  return [{ phase: machines.outside.waits(vm) ? 'preparing' : phaseOf(machines, vm) }];
}

export function usedBytes(machines: Machines, vm: Vm, directory: string): number {
  if (['joining', 'left'].includes(phaseOf(machines, vm)))
    throw new TalosError('other', `lstat ${directory}: no such file or directory`);
  return 2 ** 20;
}
