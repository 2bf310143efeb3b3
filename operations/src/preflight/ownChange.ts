import { type Runner, temporaryHost } from './etcdSpare.js';
import type { Change } from './change.js';
import { isOfARun } from '../step/planRefusal.js';
import type { Step } from '../step/step.js';

/** The change of a step's node, as a plan has it. A node that gets another role leaves its present one for good. */
export function changeOf({ node, ctx: { successor = node, keepsVm } }: Step): Change {
  const { name, role, address, etcdAddresses, satellite = false } = node;
  const action = successor?.role === role ? 'replace' : 'remove';
  return {
    name,
    role,
    address,
    satellite,
    action,
    ...(etcdAddresses && { etcdAddresses }),
    ...(keepsVm && { keepsVm }),
  };
}

export function runnerOf({ deps: { env } }: Step): Runner {
  return { isDirect: !isOfARun(env), temporaryHost: temporaryHost(env) };
}
