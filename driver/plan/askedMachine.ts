import { holds, type Node } from '@prox-ops/operations/clients/kubernetesObjects';
import { unreachableNodeSubject, type AskedMachine } from '@prox-ops/operations/node/unlessDown';
import { onError } from '@prox-ops/operations/runtime/errors';
import { Refusal, withRemedy, findingsOf } from '@prox-ops/operations/runtime/findings/refusal';
import type { StackConfig } from '../../config/schema';
import { connectKubernetes } from '../engine/access/access';
import type { ReadableStack } from '../engine/state/directRead';
import type { StackState } from '../engine/state/state';
import { Blocked } from '../run/exit';

/** A node for `unlessDown`, outside of a step. One that is being added or replaced may have no machine. */
export function askedMachine(stack: ReadableStack, config: StackConfig, state: StackState, name: string): AskedMachine {
  const isDown = async (): Promise<boolean> => {
    if (config.rollout.acceptMissing.includes(unreachableNodeSubject(name))) return true;
    if (state.halfReplacedNodes().includes(name) || !state.joinedNodes().some((one) => one.name === name)) return true;
    const node = await (await connectKubernetes(stack, config)).get<Node>(`/api/v1/nodes/${name}`);
    return !node || !holds(node, 'Ready');
  };
  return { name, isDown };
}

/** For `catch`: a machine that should answer, and does not, blocks the command. */
export const blockIfUnreachable: (error: unknown) => never = onError([Refusal], (error) => {
  throw new Blocked(withRemedy(error), findingsOf(error));
});
