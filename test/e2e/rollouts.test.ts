import { RolloutCluster } from '../support/rollout-cluster';
import { testFaults } from './cases/faults';
import { testInterruptions } from './cases/interruptions';
import { testStaleFolder } from './cases/staleFolder';

describe('rollouts on the real engine', () => {
  const cluster = new RolloutCluster(116);

  testStaleFolder(cluster.engine);
  testInterruptions(cluster);
  testFaults(cluster);
});
