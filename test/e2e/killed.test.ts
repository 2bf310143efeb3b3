import { powerCut } from '../support/engine-cluster';
import { RolloutCluster } from '../support/rollout-cluster';

/** The simulation kills runs at every request. Here real processes leave their locks and pending operations. */
describe('I8 a roll that is killed', () => {
  let cluster: RolloutCluster;

  before(async () => {
    cluster = await RolloutCluster.start(112);
  });

  after(async () => {
    await cluster.engine.close();
  });

  it('is aborted after a control plane has left etcd', () => cluster.abortAt('k8s-ctrl-2', 'last check'));

  it('finishes a control plane that was leaving etcd', () => cluster.disturbAt('k8s-ctrl-2', 'etcd leave', powerCut));

  it('finishes a worker whose VM was being deleted', () => cluster.disturbAt('k8s-work-2', 'delete VM', powerCut));

  it('finishes a worker if its engine has continued without it', () =>
    cluster.disturbAt('k8s-work-2', 'drain', (driver) => driver.kill('SIGKILL')));
});
