import { type ClusterStack, ProxOpsError } from 'prox-ops/driver';

export async function rollOrRevert(stack: ClusterStack, works: () => Promise<boolean>): Promise<void> {
  try {
    // With beforeNode, no node is blamed for what was broken before.
    await stack.roll({ confirm: () => true, beforeNode: works, afterNode: works });
  } catch (error) {
    if (!(error instanceof ProxOpsError && error.stoppedBy === 'afterNode' && error.node)) throw error;
    await stack.rollback({ node: error.node, confirm: () => true });
    const left = error.record.remaining.join(', ') || 'none';
    throw new Error(`${error.node} has failed the check, and was rolled back. Other nodes that remain: ${left}`);
  }
}
