import { useLab } from '../support/lab-suite';
import { buildCluster } from '../support/rebuilding';
import { testFirstPolicies } from './cases/firstPolicies';
import { testOrphans } from './cases/orphans';
import { testPlan } from './cases/plan';

const NODES = ['k8s-ctrl-1', 'k8s-ctrl-2', 'k8s-ctrl-3', 'k8s-work-1', 'k8s-work-2', 'k8s-work-3', 'k8s-work-4'];

describe('a new cluster of seven nodes', () => {
  const engine = useLab({ base: 147, nodes: NODES });

  testFirstPolicies(engine);

  describe('once it is built', () => {
    before(() => buildCluster(engine, 'up'));

    testPlan(engine, NODES);
    testOrphans(engine);
  });
});
