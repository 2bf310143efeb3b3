import { testWaysOut } from '../extended/simulation/diagnosis/wayOut';

testWaysOut(false);
