import { release } from '../support/engine-cluster';
import { useCluster } from '../support/lab-suite';
import { testInterruptions } from './cases/interruptions';
import { testKeptData } from './cases/keptData';
import { testRollback } from './cases/rollback';
import { testSharedProxmox } from './cases/sharedProxmox';
import { testStaleFolder } from './cases/staleFolder';
import { testWrongPool } from './cases/wrongPool';

const BASE = 116;

describe('rollouts on the real engine', () => {
  const nodes = ['k8s-ctrl-1', 'k8s-work-1', 'k8s-work-2', 'k8s-work-3'];
  // A patch release would be an upgrade in place without the strategy.
  const rollout = { strategy: 'replace', lockTimeout: 1 };
  const engine = useCluster({ base: BASE, nodes, rollout }, (lab) => release(lab, 'v1.12.4'));

  testWrongPool(engine, BASE);
  testSharedProxmox(engine);
  testStaleFolder(engine);
  testInterruptions(engine);
  testRollback(engine);
  testKeptData(engine);
});
