import { testWaysOut } from './wayOut';

// test/sweeps/wayOut.test.ts has the other cases.
testWaysOut(true);
