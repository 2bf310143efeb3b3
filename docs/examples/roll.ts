import { ClusterStack } from 'prox-ops/driver';

export async function upgrade(talos: string): Promise<void> {
  const stack = new ClusterStack({ stack: 'home' });
  await stack.release({ talos });
  await stack.roll({
    confirm: () => true,
    beforeNode: async () => (await stack.health({ wait: true })).ok,
  });
}
