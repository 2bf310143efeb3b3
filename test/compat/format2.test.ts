import { RELEASES } from './releases';
import { testUpdateFrom } from './update';

describe('a cluster of format 2, with the access that `init` saved', function () {
  this.timeout(1_200_000);
  testUpdateFrom(RELEASES['0.2.0']);
});
