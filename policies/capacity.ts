import { sumBy } from 'es-toolkit/math/sumBy';
import type { StackValidationArgs } from '@pulumi/policy';
import { named } from '@prox-ops/operations/runtime/words';
import { CORES_PER_THREAD, hostReserve } from '../config/values/capacity';
import type { HostConfig } from '../config/schema';
import { stackPolicy } from './support/define';
import { stackFacts } from './support/facts';
import { nodeVms, plannedHost, type Vm } from './support/nodes';
import type { Unknowns } from './support/unknowns';

interface Load {
  host: HostConfig;
  /** The known sum. A preview may not know every VM's share. */
  used: number;
  names: string[];
}

/** The sum of an amount over the VMs of each host. */
function loads(stack: StackValidationArgs, unknowns: Unknowns, amount: (vm: Vm) => number): Load[] {
  const hosts = stackFacts()?.proxmox.hosts ?? [];
  const table = new Map(hosts.map((host) => [host.name, { host, used: 0, names: [] as string[] }]));
  unknowns.each(nodeVms(stack), (vm) => {
    const load = table.get(plannedHost(vm));
    if (!load) return;
    load.used += amount(vm);
    load.names.push(vm.name);
  });
  return [...table.values()];
}

const memoryOf = ({ props }: Vm) => props.memory?.dedicated ?? 0;
const threadsOf = ({ props }: Vm) => (props.cpu?.cores ?? 1) * (props.cpu?.sockets ?? 1);

export const hostMemory = stackPolicy(
  'host-memory',
  'When VMs need more memory than their host has, its kernel kills whole VMs.',
  ({ stack, settings, unknowns, report }) => {
    for (const { host, used, names } of loads(stack, unknowns, memoryOf)) {
      const { reserve = hostReserve(host.memory) } = settings;
      const room = host.memory - reserve;
      if (used <= room) continue;
      report(
        `${host.name}: The host may run out of memory, because its VMs (${named(names)}) need ${used} MiB ` +
          `and only ${room} MiB are available (${host.memory} minus ${reserve} for the host). Move a node to ` +
          'another host, or reduce roles.*.memory.',
      );
    }
  },
);

export const hostCpu = stackPolicy(
  'host-cpu',
  'On an overcommitted CPU, etcd misses its heartbeats and loses its leader.',
  ({ stack, settings, unknowns, report }) => {
    const { ratio = CORES_PER_THREAD } = settings;
    for (const { host, used, names } of loads(stack, unknowns, threadsOf)) {
      const room = Math.floor(host.cores * ratio);
      if (used <= room) continue;
      report(
        `${host.name}: The CPU would be overloaded, because its VMs (${named(names)}) have ${used} virtual ` +
          `cores and the limit is ${room} (${ratio} per thread, ${host.cores} threads). Move a node to another ` +
          'host, or reduce roles.*.cores.',
      );
    }
  },
);

export const hostLoss = stackPolicy(
  'host-loss',
  'VMs that do not fit on the other hosts stay down until their host is back.',
  ({ stack, settings, unknowns, report }) => {
    const roomOf = ({ memory }: HostConfig): number => memory - (settings.reserve ?? hostReserve(memory));
    const all = loads(stack, unknowns, memoryOf);
    for (const { host, used } of all) {
      const others = all.filter((load) => load.host !== host);
      const free = sumBy(others, (load) => Math.max(0, roomOf(load.host) - load.used));
      if (used <= free) continue;
      report(
        `${host.name}: If this host fails, some of its VMs stay down, because they need ${used} MiB and the ` +
          `other hosts have ${free} MiB free. Accept that, move nodes, or reduce roles.*.memory.`,
      );
    }
  },
  'advisory',
);
