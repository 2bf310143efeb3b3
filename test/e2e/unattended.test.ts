import { SMALL, useLab } from '../support/lab-suite';
import { buildInBucket } from './cases/bucket';
import { prepareMerges, testMerges } from './cases/merges';
import { testBadRelease } from './cases/badRelease';

describe('unattended rollouts', () => {
  const engine = useLab({ ...SMALL, base: 187 });

  before(() => prepareMerges(engine));
  buildInBucket(engine);
  testMerges(engine);
  testBadRelease(engine);
});
