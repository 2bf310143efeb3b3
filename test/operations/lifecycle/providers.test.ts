import assert from 'node:assert/strict';
import type { LifecycleInputs } from '../../../operations/src/runtime/contract/contract';
import * as operations from '../../../operations/src/index';
import { runEnvironment } from '../../../operations/src/runtime/contract/runContext';
import { UpdateMemory } from '../../../operations/src/lifecycle/updateMemory';

describe('the package', () => {
  it('has all functions that the states of existing clusters call', () => {
    const called = ['identityProvider', 'lifecycleProvider', 'join', 'leave', 'removeNode'];
    const byEarlierVersions = ['diffBracket', 'diffIdentity', 'refuseInterrupted'];
    const missing = [...called, ...byEarlierVersions].filter((name) => !(name in operations));
    assert.deepEqual(missing, []);
  });
});

describe('the provider of a lifecycle step', () => {
  const { diff } = operations.lifecycleProvider('turn', undefined, undefined, new UpdateMemory());
  const inputs = (name: string, vm: string) =>
    ({
      node: { name, role: 'worker' },
      access: { clusterName: 'home' },
      vm,
      deletesOnlyItself: true,
    }) as LifecycleInputs;
  /** What Pulumi prints above the error of the resource. */
  const printed = (error: Error) => `${String(error)}: ${error.stack ?? ''}`;

  it('shows no stack trace when it refuses an update', async () => {
    await diff('', inputs('w1', '101'), inputs('w1', '102'));
    await assert.rejects(diff('', inputs('w2', '201'), inputs('w2', '202')), (error: Error) => {
      assert.match(error.message, /w1 and w2/);
      assert.equal(printed(error), 'Stopped: the error of the resource has the reason');
      return true;
    });
  });

  describe('and its credentials', () => {
    const provider = operations.lifecycleProvider('drain', undefined, { env: {} });
    const withToken = (proxmoxToken: string) => {
      const plain = inputs('w1', '101');
      return { ...plain, access: { ...plain.access, proxmoxToken } };
    };
    const checked = async (news: LifecycleInputs) => (await provider.check(news, news)).inputs as LifecycleInputs;

    it('keeps them out of the inputs, and in the outputs that a delete gets', async () => {
      const [olds, news] = [withToken('first'), await checked(withToken('second'))];
      assert.doesNotMatch(JSON.stringify(news), /second/);
      assert.equal((await provider.diff('', olds, news)).changes, true);
      assert.deepEqual((await provider.update('', olds, news)).outs, withToken('second'));
    });

    it('finds no change for the same ones, also in inputs of the state', async () => {
      const olds = withToken('first');
      const stored = { ...olds, access: 'digest of an earlier update' } as unknown as LifecycleInputs;
      for (const news of [olds, await checked(olds), stored])
        assert.equal((await provider.diff('', olds, news)).changes, false);
    });

    it('leaves them in the plan from which adopt makes state entries', async () => {
      const env = runEnvironment({ preview: { isAdoptionTrial: true } });
      const news = withToken('first');
      assert.deepEqual(await operations.lifecycleProvider('drain', undefined, { env }).check(news, news), {
        inputs: news,
      });
    });
  });
});
