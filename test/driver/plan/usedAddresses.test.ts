import assert from 'node:assert/strict';
import { usedAddresses } from '../../../driver/plan/usedAddresses';

type Change = Parameters<typeof usedAddresses>[0][number];

const VIP = '192.168.1.10';

describe('driver/plan/usedAddresses', () => {
  const added = { name: 'w4', action: 'add', address: '192.168.1.20' } as const;
  const found = async (
    open: number[],
    change: Change = added,
    at: string = added.address,
    nodes: object = { c1: {}, w4: {} },
  ) => {
    const accepts = (address: string, port: number) => Promise.resolve(address === at && open.includes(port));
    return (await usedAddresses([change], { cluster: { vip: VIP }, nodes }, accepts)).flatMap(({ code, found }) => [
      code,
      /port \d+/.exec(found)?.[0],
    ]);
  };

  it('blocks a new node with the address of another device, for example the NAS', async () => {
    assert.deepEqual(await found([443]), ['address-in-use', 'port 443']);
    assert.deepEqual(await found([]), []);
  });

  it('ignores a VPN that answers for every address, and the machine of a node that exists', async () => {
    assert.deepEqual(await found([9, 22, 80, 443, 445]), []);
    assert.deepEqual(await found([443], { ...added, action: 'replace' }), []);
    assert.deepEqual(await found([443], { ...added, vmName: 'w4' }), []);
  });

  it('blocks a node that gets the address of another one, for example if two nodes swap them', async () => {
    const moved = { ...added, action: 'replace', vmName: 'w4' } as const;
    assert.deepEqual(await found([50000], { ...moved, vmAddress: '192.168.1.21' }), ['address-in-use', 'port 50000']);
    assert.deepEqual(await found([50000], { ...moved, vmAddress: added.address }), []);
  });

  it('blocks a copied stack file with an address or the VIP of the first cluster', async () => {
    assert.deepEqual(await found([50000]), ['address-in-use', 'port 50000']);
    assert.deepEqual(await found([6443], added, VIP, { w4: {} }), ['address-in-use', 'port 6443']);
    // The cluster exists: it answers itself.
    assert.deepEqual(await found([6443], added, VIP), []);
    assert.deepEqual(await found([6443], { ...added, vmName: 'w4' }, VIP, { w4: {} }), []);
  });
});
