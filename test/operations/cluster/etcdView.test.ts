import assert from 'node:assert/strict';
import type { Talos } from '../../../operations/src/clients/talos';
import { readEtcd, unhealthyMembers } from '../../../operations/src/cluster/etcdView';

describe('the members of etcd, for a step that was recorded with one control plane', () => {
  const addressOf = (n: number) => `192.0.2.${n}`;
  const members = [1, 2, 3].map((n) => ({
    ...{ id: `a${n}`, hostname: `c${n}`, learner: false },
    peerUrls: [`https://${addressOf(n)}:2380`],
  }));

  /** @param ids the member that answers at each address. */
  async function read(ids: (string | undefined)[], except?: string[]) {
    const asked: string[] = [];
    const etcdStatus = (address: string) => {
      asked.push(address);
      const id = ids[Number(address.at(-1)) - 1];
      return id ? Promise.resolve({ id, leader: 'a1', errors: '' }) : Promise.reject(new Error('no route'));
    };
    const talos = { etcdMembers: () => Promise.resolve(members), etcdStatus } as unknown as Talos;
    return { unhealthy: unhealthyMembers(await readEtcd(talos, [addressOf(1)], except)), asked };
  }

  it('are asked before they are called unhealthy', async () => {
    assert.deepEqual((await read(['a1', 'a2', 'a3'])).unhealthy, []);
    assert.deepEqual((await read(['a1', 'a2', undefined])).unhealthy, ['etcd member c3 is not healthy']);
  });

  it('are not healthy because another machine answers at their address', async () => {
    assert.deepEqual((await read(['a1', 'a2', 'a2'])).unhealthy, ['etcd member c3 is not healthy']);
  });

  it('are not asked on the node that leaves, whose Talos would not answer', async () => {
    assert.deepEqual((await read(['a1', 'a2', 'a3'], [addressOf(3)])).asked, [1, 2].map(addressOf));
  });
});
