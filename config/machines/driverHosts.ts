import { runsPodsOnControlPlanes } from './machinePatches';
import type { NodeConfig, StackConfig } from '../schema';
import { taintsOf } from '../values/taints';

/** A run hands over before its own node, so the next run needs another one. */
export const HOSTS_FOR_HANDOVER = 2;

export interface DriverHosts {
  role: NodeConfig['role'];
  names: string[];
}

/**
 * The nodes for runners and Argo's pods: workers, or control planes if that gives enough nodes and workers do not. Never
 * both: a run would then hand over once for each role.
 */
export function driverHosts(config: StackConfig): DriverHosts {
  const open = Object.entries(config.nodes).filter(([, { taints }]) =>
    taintsOf(taints).every(({ effect }) => effect === 'PreferNoSchedule'),
  );
  const ofRole = (role: NodeConfig['role']): DriverHosts => ({
    role,
    names: open.filter(([, node]) => node.role === role).map(([name]) => name),
  });
  const workers = ofRole('worker');
  if (workers.names.length >= HOSTS_FOR_HANDOVER || !runsPodsOnControlPlanes(config)) return workers;
  const controlPlanes = ofRole('controlplane');
  return controlPlanes.names.length > workers.names.length ? controlPlanes : workers;
}
