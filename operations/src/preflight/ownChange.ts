import { type Runner, temporaryHost } from './rules/etcd/etcdSpare.js';
import type { ChangeForRules } from './request.js';
import { isOfARun } from '../runtime/contract/runContext.js';
import type { Step } from '../step/step.js';

/**
 * The change of a step's node, as a plan has it. A node that gets another role leaves its present one for good. A step
 * does not know which method keeps its VM, and its rules treat all of them like a reboot.
 */
export function changeOf({ node, ctx: { successor = node, keepsVm } }: Step): ChangeForRules {
  if (keepsVm) return { ...node, action: 'reboot' };
  return { ...node, action: successor?.role === node.role ? 'replace' : 'remove' };
}

export function runnerOf({ deps: { env } }: Step): Runner {
  return { isDirect: !isOfARun(env), temporaryHost: temporaryHost(env) };
}
