import { round } from 'es-toolkit/math/round';
import { sumBy } from 'es-toolkit/math/sumBy';
import { counted } from '@prox-ops/operations/runtime/words';
import { planCluster, type ClusterPlan } from '../../config/plan';
import type { StackConfig } from '../../config/schema';
import { nextWindow } from '../../config/releases/windows';
import { textTable } from './table';

/** The planned load of a host. Memory in MiB. */
export interface HostLoad {
  host: string;
  nodes: string[];
  templates: number[];
  cores: { used: number; there: number };
  memory: { used: number; there: number };
}

export function hostLoads(config: StackConfig, plan: ClusterPlan): HostLoad[] {
  return config.proxmox.hosts.map((host) => {
    const nodes = plan.nodes.filter((node) => node.host === host.name);
    const sum = (valueOf: (node: (typeof nodes)[number]) => number) => sumBy(nodes, valueOf);
    return {
      host: host.name,
      nodes: nodes.map(({ name }) => name),
      templates: plan.templates.filter((template) => template.host === host.name).map(({ vmId }) => vmId),
      cores: { used: sum(({ hardware }) => hardware.cores * hardware.sockets), there: host.cores },
      memory: { used: sum(({ hardware }) => hardware.memory), there: host.memory },
    };
  });
}

export function stackSummaryText(config: StackConfig): string {
  const plan = planCluster(config);
  const release = config.releases[config.releases.active];
  const workers = plan.nodes.length - plan.controlPlanes.length;
  const title =
    `${config.cluster.name}: ${counted(plan.controlPlanes.length, 'control plane')}, ${counted(workers, 'worker')}, ` +
    `Talos ${release?.talos}, Kubernetes ${release?.kubernetes} (slot ${config.releases.active})`;
  const rows = hostLoads(config, plan).map(({ host, nodes, cores, memory, templates }) => {
    const size = `${round(memory.used / 1024, 1)} of ${round(memory.there / 1024, 1)}`;
    return [host, nodes.join(', '), `${cores.used} of ${cores.there}`, size, templates.join(', ')];
  });
  const table = textTable(['host', 'nodes', 'cores', 'memory (GiB)', 'templates'], rows);
  const window = nextWindow(config.rollout.windows, Date.now());
  const metal = plan.nodes.flatMap((node) => (node.metal ? node.name : [])).join(', ');
  return [title, rows.length > 0 && table, metal && `Without a VM: ${metal}`, window?.text].filter(Boolean).join('\n');
}
