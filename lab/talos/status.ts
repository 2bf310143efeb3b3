import type { ServiceTable } from './services.js';

export type Stage = 'booting' | 'maintenance' | 'running' | 'rebooting' | 'shutting down' | 'resetting' | 'upgrading';

/** Spec of the MachineStatus resource. */
export interface MachineStatus {
  stage: Stage;
  ready: boolean;
  unmet: { name: string; reason: string }[];
}

/** Inputs for the readiness checks, in addition to the services. */
export interface Readiness {
  role: 'controlplane' | 'worker';
  node: string;
  /** Whether the Node is Ready. */
  nodeReady: boolean;
  nodeKnown: boolean;
  lacksTime?: boolean;
}

const REQUIRED = ['apid', 'kubelet', 'machined'];
const REQUIRED_ON_CONTROL_PLANES = ['etcd', 'trustd'];

/** Talos' readiness checks, with its messages. Only booting and running machines are checked. */
export function machineStatus(stage: Stage, services: ServiceTable, readiness: Readiness | undefined): MachineStatus {
  if (!readiness || (stage !== 'booting' && stage !== 'running')) return { stage, ready: true, unmet: [] };
  const unmet = [
    { name: 'time', reason: readiness.lacksTime ? 'time is not synced' : '' },
    { name: 'services', reason: serviceProblems(services, readiness.role) },
    { name: 'nodeReady', reason: nodeProblem(readiness) },
  ].filter(({ reason }) => reason !== '');
  return { stage, ready: unmet.length === 0, unmet };
}

function serviceProblems(services: ServiceTable, role: Readiness['role']): string {
  const required = role === 'controlplane' ? [...REQUIRED, ...REQUIRED_ON_CONTROL_PLANES] : REQUIRED;
  const missing = required.filter((id) => !services.get(id)).map((id) => `${id} not running`);
  const problems = services.list().flatMap(({ id, state, healthy }) => {
    if (state !== 'Running') return [`${id} not running`];
    return healthy === false ? [`${id} not healthy`] : [];
  });
  return [...problems, ...missing].join(', ');
}

function nodeProblem({ node, nodeReady, nodeKnown }: Readiness): string {
  if (nodeReady) return '';
  return nodeKnown ? `node "${node}" is not ready` : `node "${node}" status is not available yet`;
}
