import { SMALL, useCluster } from '../support/lab-suite';
import { testAutomation } from './cases/automation';
import { testCommands } from './cases/commands';
import { testRotation } from './cases/rotation';

describe('a cluster with one control plane and two workers', () => {
  const engine = useCluster({ ...SMALL, base: 123, rollout: { suspendFlux: ['apps'] } });

  testCommands(engine);
  testRotation(engine);
  testAutomation(engine);
});
