import { RELEASES } from './releases';
import { testUpdateFrom } from './update';

describe('a cluster of release 0.3.0, with a backup archive', function () {
  this.timeout(1_200_000);
  testUpdateFrom(RELEASES['0.3.0']);
});
