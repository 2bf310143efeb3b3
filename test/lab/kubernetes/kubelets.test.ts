import assert from 'node:assert/strict';
import { setImmediate } from 'node:timers/promises';
import type { V1Pod } from '@kubernetes/client-node';
import { productionInventory } from '../../../lab/inventory/production.js';
import { ApiError } from '../../../lab/kubernetes/connection.js';
import { Gate } from '../../../lab/kubernetes/gate.js';
import { Kubelets } from '../../../lab/kubernetes/kubelets.js';
import type { Session } from '../../../lab/kubernetes/session.js';
import type { World } from '../../../lab/world/world.js';
import { testAddress, testNetwork } from '../../support/network';
import { fakeMachine } from './support.js';

const NODE = { name: 'control-1', address: testAddress(105, '67.1'), role: 'controlplane' } as const;
const POD = 'kube-controller-manager-control-1';

describe('lab/kubernetes: the kubelet of a control plane', () => {
  it('recreates a mirror pod that is deleted while it registers', async () => {
    const objects = new Map<string, V1Pod>();
    let onPod: (pod: V1Pod, gone: boolean) => void = () => undefined;
    let deletions = 0;
    const connection = {
      get(path: string) {
        const found = path.includes('?') ? { items: [] } : objects.get(path.split('/').at(-1)!);
        return found ? Promise.resolve(found) : Promise.reject(new ApiError(404, path));
      },
      create(_path: string, object: V1Pod) {
        objects.set(object.metadata!.name!, object);
        return Promise.resolve(object);
      },
      // The registration ends with a patch.
      patch() {
        const pod = objects.get(POD);
        if (pod && deletions++ === 0 && objects.delete(POD)) onPod(pod, true);
        return Promise.resolve();
      },
    };
    const session = { connection, podsOn: () => [], onPod: (listener: typeof onPod) => (onPod = listener) };
    const world = {
      events: { on: () => undefined },
      faults: { onChange: () => undefined, has: () => false },
      clock: { now: () => 0, delay: () => Promise.resolve() },
      durations: {},
      inventory: productionInventory(testNetwork(105)),
      signal: new AbortController().signal,
    };
    const api = new Gate<Session>();
    api.open(session as unknown as Session);
    const kubelets = new Kubelets(world as unknown as World, api, () => undefined);
    kubelets.attach(session as unknown as Session);
    kubelets.up(fakeMachine(NODE, { kubelet: 'v1.34.1', uuid: '0b9c1f4e-3c39-4f5e-9f1c-1a2b3c4d5e6f', generation: 1 }));
    await setImmediate();
    assert.equal(deletions, 1);
    assert.ok(objects.has(POD));
  });
});
