import { type ClusterStack, type NextNode, ProxOpsError } from 'prox-ops/driver';

export async function rollOrRevert(stack: ClusterStack, works: () => Promise<boolean>): Promise<void> {
  let last: NextNode | undefined;
  try {
    await stack.roll({
      confirm: () => true,
      // So that no node is blamed for what was broken before.
      beforeNode: works,
      afterNode: (node) => {
        last = node;
        return works();
      },
    });
  } catch (error) {
    if (!(error instanceof ProxOpsError && error.stoppedBy === 'afterNode')) throw error;
    // A rollback reverts a release, so it would not undo new settings.
    if (!last?.from || !last.to || last.from === last.to) throw error;
    await stack.rollback({ node: last.name, confirm: () => true });
    const left = error.record.remaining.join(', ') || 'none';
    throw new Error(`${last.name} has failed the check, and was rolled back. Nodes that remain: ${left}`);
  }
}
