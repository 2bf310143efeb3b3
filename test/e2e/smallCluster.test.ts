import { SMALL, useCluster } from '../support/lab-suite';
import { testAutomation } from './cases/automation';
import { testBrokenWorker } from './cases/brokenWorker';
import { testCommands } from './cases/commands';
import { testLastUpdate } from './cases/lastUpdate';
import { testPending } from './cases/pending';
import { testRotation } from './cases/rotation';

describe('a cluster with one control plane and two workers', () => {
  const engine = useCluster({ ...SMALL, base: 123, rollout: { suspendFlux: ['apps'] } });

  testPending(engine);
  testCommands(engine);
  testLastUpdate(engine);
  testRotation(engine);
  testAutomation(engine);
  testBrokenWorker(engine);
});
