import type { World } from './world';

/** Milliseconds until the network plugin runs on a new Node. */
const NETWORK_PLUGIN = 5_000;

/** Deletes a Node as soon as its VM is gone. The next kubelet registers a new one, which is not Ready at first. */
export function addCloudController({ api, clock, machines }: World): void {
  const [destroy, register] = [machines.destroy.bind(machines), machines.register.bind(machines)];
  machines.destroy = (vm) => {
    destroy(vm);
    api.remove(`/api/v1/nodes/${vm.name}`);
  };
  machines.register = (vm, node) => {
    const path = `/api/v1/nodes/${node.name}`;
    if (api.at(path)) return register(vm, node);
    const taints = [{ key: 'node-role.kubernetes.io/control-plane', effect: 'NoSchedule' }];
    api.put(path, {
      metadata: { uid: `of-generation-${vm.generation}` },
      spec: node.role === 'controlplane' ? { taints } : {},
      status: { conditions: [{ type: 'Ready', status: 'False' }] },
    });
    clock.after(NETWORK_PLUGIN, () => void (vm.running && register(vm, node)));
  };
}
