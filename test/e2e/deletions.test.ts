import { EarlierCluster } from '../compat/earlierCluster';
import { RELEASES } from '../compat/releases';
import { testDeletions } from './cases/deletions';
import { testUnbootable } from './cases/unbootable';

describe('a cluster that release 0.4.0 has built', function () {
  this.timeout(1_200_000);
  let cluster: EarlierCluster;

  before(async () => (cluster = await EarlierCluster.start(RELEASES['0.4.0'], { base: 236 })));
  after(() => cluster?.engine.close());

  describe('with encryption that was turned on later', () => testUnbootable(() => cluster));
  describe('and what prox-ops deletes of it', () => testDeletions(() => cluster));
});
