import { setKey } from '../support/engine-cluster';
import { useLab } from '../support/lab-suite';
import { testCatchUp } from './cases/catchUp';
import { testDebugOutput } from './cases/debugOutput';
import { testSecondYear } from './cases/secondYear';

const BASE = 197;

describe('a single node with Cilium', () => {
  const engine = useLab({ base: BASE, nodes: ['k8s-ctrl-1'] });

  before(async () => {
    setKey(engine, 'linstor', undefined);
    setKey(engine, 'releases.a.talos', 'v1.13.9');
    await engine.exits(0, 'up');
  });

  testDebugOutput(engine);
  testSecondYear(engine);
  testCatchUp(engine, BASE);
});
