import { ClusterStack } from 'prox-ops/driver';

export async function upgrade(talos: string): Promise<void> {
  const stack = new ClusterStack({ stack: 'home' });
  await stack.release({ talos });
  await stack.roll({
    // The stack file may have other edits, too.
    confirm: (plan) => plan.nodes.every((node) => node.action !== 'remove'),
    beforeNode: async () => (await stack.health({ wait: true })).ok,
  });
}
