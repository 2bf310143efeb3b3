import { allows, type Harm, NOTHING, type NodePermission } from '../runtime/contract/permission.js';
import { proxOps } from '../runtime/findings/remedy.js';
import { type Environment, nodeInRun, runContext } from '../runtime/contract/runContext.js';
import { refusalsAbout } from '../runtime/findings/refusal.js';
import { aboutNode } from '../runtime/findings/subject.js';
import type { Step } from './step.js';

const refusal = refusalsAbout('node');

export type HarmfulStep = Exclude<Harm, 'nothing'>;

const SPARED: Record<HarmfulStep, string> = {
  configure: 'keeps its configuration',
  drain: 'was not drained',
  stop: 'was not stopped',
  delete: 'keeps its VM',
};

/** Undefined in a preview, and in a direct `pulumi up`, whose user has confirmed Pulumi's own preview. */
export function permissionIn(env: Environment, node: string): NodePermission | undefined {
  return runContext(env).update?.isHeldToPlan ? (nodeInRun(node, env).permission ?? NOTHING) : undefined;
}

/** Call before the harm begins. @throws Refusal unless the confirmed plan allows it. */
export function requirePermission(node: string, harm: HarmfulStep, permission: NodePermission | undefined): void {
  if (permission === undefined || allows(permission, harm)) return;
  const unplanned = harm === 'delete' ? 'delete that VM' : `${harm} it`;
  throw refusal('not-planned', {
    ...aboutNode(node),
    message: `${node} ${SPARED[harm]}, because this run has not planned to ${unplanned} at this point.`,
    remedy: `see what differs now: ${proxOps('plan')}`,
  });
}

/** The same in a step, whether the engine or the driver runs it. */
export function requirePermitted({ node, ctx, deps }: Step, harm: HarmfulStep): void {
  requirePermission(node.name, harm, ctx.permission ?? permissionIn(deps.env, node.name));
}
