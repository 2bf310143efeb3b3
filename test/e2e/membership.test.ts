import { DRIVER_USER } from '../support/driver-identity';
import { setHostStorage, setKey } from '../support/engine-cluster';
import { useCluster } from '../support/lab-suite';
import { testFirstRollout } from './cases/firstRollout';
import { testMembership } from './cases/membership';
import { testPermissions } from './cases/permissions';

const NODES = ['k8s-ctrl-1', 'k8s-ctrl-2', 'k8s-ctrl-3', 'k8s-work-1', 'k8s-work-2', 'k8s-work-4', 'k8s-work-5'];
const BASE = 114;

describe('a cluster with three control planes', () => {
  const options = { base: BASE, nodes: NODES, rollout: { suspendFlux: ['apps'] }, auditedUsers: [DRIVER_USER] };
  const engine = useCluster(options, () => {
    // The host of k8s-work-1 and k8s-work-4. The others keep their system disks on Ceph.
    setHostStorage(engine, 'thor', 'local-lvm');
    // The driver then reaches LINSTOR's controller only through the API server.
    setKey(engine, 'linstor.url', undefined);
  });

  testFirstRollout(engine);
  testMembership(engine, BASE, NODES);
  testPermissions(engine);
});
