import { testWaysOut } from './wayOut';

// The suite e2e/wayOut has the other cases.
testWaysOut(true);
