import { RELEASES } from './releases';
import { testUpdateFrom } from './update';

describe('a cluster of format 1', function () {
  this.timeout(1_200_000);
  testUpdateFrom(RELEASES['0.1.0']);
});
