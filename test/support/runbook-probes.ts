/** Commands of prox-ops, and the exit code of the last one. */
export type Probe = [exit: number, ...commands: string[]];

const PLAN: Probe = [2, 'plan'];
const HEALTH: Probe = [2, 'health'];

/** What the tests run besides the blocks of a runbook: at the start of a scene, and at the `end`. */
export const PROBES: Record<string, Record<string, Probe[]>> = {
  build: {
    end: [
      [0, 'config check', 'check'],
      [0, 'up', 'health --wait'],
      [0, 'up'],
      [0, 'secrets export "$COPY"', 'secrets check "$COPY"', 'snapshot'],
      [0, 'verify'],
    ],
  },
  'rolling-replace': { end: [[0, 'roll', 'report --list']] },
  troubleshooting: {
    'pdb-never-allows': [PLAN],
    'replicas must move, and the pools are full': [PLAN],
    'a replica is disconnected': [HEALTH, PLAN],
    'talos-unreachable': [[2, 'verify']],
    healthy: [[0, 'health --wait', 'plan']],
  },
  'break-glass': {
    'kubernetes-api-down': [PLAN],
    'two control planes are off': [PLAN],
    'linstor-unreachable': [HEALTH, PLAN],
    'a replica is disconnected': [HEALTH],
    'host-offline thor': [PLAN, [0, 'orphans']],
  },
};
