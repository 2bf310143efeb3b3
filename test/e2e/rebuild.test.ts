import { useCluster } from '../support/lab-suite';
import { type Credentials, exportCredentials } from '../support/rebuilding';
import { testEmptyRebuild } from './cases/emptyRebuild';
import { testFinalDestroy } from './cases/finalDestroy';
import { testSnapshotRebuild } from './cases/snapshotRebuild';
import { testVerify } from './cases/verify';

const NODES = ['k8s-ctrl-1', 'k8s-ctrl-2', 'k8s-ctrl-3', 'k8s-work-1', 'k8s-work-2', 'k8s-work-3'];

describe('a cluster of six nodes', () => {
  // Short limits, because lost volumes never become healthy.
  const engine = useCluster({
    base: 150,
    nodes: NODES,
    rollout: { healthTimeout: 60, healthTries: 1, healthPasses: 2, healthCheckTimeout: 15 },
  });
  let old: Credentials;

  before(async () => void (old = await exportCredentials(engine)));

  describe('is verified', () => testVerify(engine));
  testEmptyRebuild(engine, NODES, () => old);
  testSnapshotRebuild(engine, NODES, () => old);
  testFinalDestroy(engine, NODES);
});
