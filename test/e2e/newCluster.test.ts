import { useLab } from '../support/lab-suite';
import { buildCluster } from '../support/rebuilding';
import { testAddOns } from './cases/addOns';
import { testChangeEffects } from './cases/changeEffects';
import { testFirstPolicies } from './cases/firstPolicies';
import { testOrphans } from './cases/orphans';
import { testPlan } from './cases/plan';

const NODES = ['k8s-ctrl-1', 'k8s-ctrl-2', 'k8s-ctrl-3', 'k8s-work-1', 'k8s-work-2', 'k8s-work-3', 'k8s-work-4'];
const BASE = 147;

describe('a new cluster of seven nodes', () => {
  const engine = useLab({ base: BASE, nodes: NODES });

  testFirstPolicies(engine);

  describe('once it is built', () => {
    before(() => buildCluster(engine, 'up'));

    testPlan(engine, NODES);
    testChangeEffects(engine, BASE);
    testAddOns(engine, NODES);
    testOrphans(engine);
  });
});
