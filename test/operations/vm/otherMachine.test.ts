import assert from 'node:assert/strict';
import { TalosError } from '@prox-ops/operations/clients/talos';
import { refuseOtherAtAddress } from '@prox-ops/operations/node/ownMachine';
import { inCluster } from '@prox-ops/operations/vm/inCluster';
import { UUID, W1 } from '../../support/guests';

const OTHER = '2382c358-bf9a-4ca5-9a99-7220a50eda78';

describe('another machine with the address of a new VM', () => {
  const node = { name: 'w1', address: '10.0.0.1', uuid: UUID.toUpperCase() };

  it('gets no configuration', async () => {
    await assert.rejects(
      refuseOtherAtAddress(node, { systemUuid: () => Promise.resolve(OTHER) }),
      /w1 was not configured, .* 10\.0\.0\.1 has the UUID 2382c358.* Set another address/,
    );
  });

  it('is not assumed if the VM answers, or nothing does', async () => {
    await assert.doesNotReject(refuseOtherAtAddress(node, { systemUuid: () => Promise.resolve(UUID) }));
    const silent = () => Promise.reject(new TalosError('unreachable', 'refused'));
    await assert.doesNotReject(refuseOtherAtAddress(node, { systemUuid: silent }));
  });

  it('does not count as the join of that VM if it registers under its name', async () => {
    const hasJoined = async (systemUUID?: string) => {
      const nodes = [{ metadata: { name: 'w1' }, status: { nodeInfo: { systemUUID } } }];
      const connect = () => Promise.resolve({ kubernetes: { list: () => Promise.resolve(nodes) } } as never);
      return (await inCluster({ connect, controlPlanes: [], leaseNamespace: '' }, W1))?.hasJoined;
    };
    assert.deepEqual(await Promise.all([OTHER, UUID, undefined].map(hasJoined)), [undefined, true, true]);
  });
});
