import { refuseOtherMachineAtAddress } from '../../node/ownMachine.js';
import { deletesVm } from '../../runtime/contract/nodeChange.js';
import { refuseOtherMachine } from '../../vm/plannedVm.js';
import { ifInService, ifItHasVm, type Rules } from '../rule.js';

/** Whether the machine is the planned one. These come first, because all other answers would be about a stranger. */
export const IDENTITY_RULES = {
  'machine at the address': {
    concerns: 'every run',
    beforeNode: ifItHasVm(refuseOtherMachineAtAddress),
  },
  // The last check before the deletion would refuse it only after the node has left etcd.
  'machine of the Node': {
    concerns: deletesVm,
    beforeNode: ifInService(async (step, { view, hasVm }) =>
      refuseOtherMachine(step, await view.node(step.node.name), hasVm),
    ),
  },
} satisfies Rules;
