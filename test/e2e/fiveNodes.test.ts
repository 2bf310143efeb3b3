import { setKey } from '../support/engine-cluster';
import { useCluster } from '../support/lab-suite';
import { testLostHost } from './cases/lostHost';
import { prepareSettings, testSettings } from './cases/settings';

const NODES = ['k8s-ctrl-1', 'k8s-ctrl-2', 'k8s-ctrl-3', 'k8s-work-1', 'k8s-work-2'];
const BASE = 161;

describe('a cluster with three control planes and two workers', () => {
  const engine = useCluster({ base: BASE, nodes: NODES, linstor: { placeCount: 1 } }, () => {
    prepareSettings(engine);
    setKey(engine, 'proxmox.backupDataDisks', true);
  });

  testSettings(engine);
  testLostHost(engine, BASE);
});
