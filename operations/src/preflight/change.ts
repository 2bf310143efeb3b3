import type { NodeTarget } from '../runtime/contract.js';
import type { NodeChange } from './request.js';

/** What rules need of a node's change, so that both a plan and a step can ask them. */
export type Change = Pick<NodeChange, 'name' | 'role' | 'address' | 'etcdAddresses' | 'action' | 'keepsVm'> &
  Pick<NodeTarget, 'satellite'>;
