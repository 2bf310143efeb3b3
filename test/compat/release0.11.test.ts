import { RELEASES } from './releases';
import { testUpdateFrom } from './update';

describe('a cluster of release 0.11.0', function () {
  this.timeout(1_200_000);
  testUpdateFrom(RELEASES['0.11.0']);
});
