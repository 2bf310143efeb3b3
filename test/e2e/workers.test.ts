import { useCluster } from '../support/lab-suite';
import { testDeadNode } from './cases/deadNode';
import { removeLastHost, testGrowAndShrink } from './cases/growAndShrink';
import { testManualMetadata } from './cases/manualMetadata';
import { testParallel } from './cases/parallel';

const BASE = 160;
/** Among fewer, each two share a volume, and none can be replaced at the same time. */
const WORKERS = ['k8s-work-2', 'k8s-work-3', 'k8s-work-5', 'k8s-work-6', 'k8s-work-11', 'k8s-work-13'];

describe('a cluster with one control plane and six workers on three hosts', () => {
  const rollout = { drainTimeout: 90, drainAttempts: 1 };
  const engine = useCluster({ base: BASE, nodes: ['k8s-ctrl-1', ...WORKERS], rollout }, removeLastHost);

  testParallel(engine, WORKERS);
  testManualMetadata(engine, 'k8s-work-5');
  testGrowAndShrink(engine, BASE);
  testDeadNode(engine);
});
