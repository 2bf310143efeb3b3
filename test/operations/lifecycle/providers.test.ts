import assert from 'node:assert/strict';
import type { LifecycleInputs } from '../../../operations/src/index';
import * as operations from '../../../operations/src/index';
import { forgetAnnouncements } from '../../../operations/src/lifecycle/planRefusal';

describe('the package', () => {
  it('has all functions that the states of existing clusters call', () => {
    const called = ['identityProvider', 'lifecycleProvider', 'join', 'leave', 'removeNode'];
    const byEarlierVersions = ['diffBracket', 'diffIdentity', 'refuseInterrupted'];
    const missing = [...called, ...byEarlierVersions].filter((name) => !(name in operations));
    assert.deepEqual(missing, []);
  });
});

describe('the provider of a lifecycle step', () => {
  // Tests of other files leave some behind.
  beforeEach(forgetAnnouncements);
  afterEach(forgetAnnouncements);

  const { diff } = operations.lifecycleProvider('turn');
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
      assert.match(error.message, /^one update may replace or upgrade only one node/);
      assert.equal(printed(error), 'Stopped: the error of the resource has the reason');
      return true;
    });
  });

  it('shows the stack trace of a fault in the program', async () => {
    const nothing = null as unknown as LifecycleInputs;
    await assert.rejects(diff('', nothing, nothing), (error: Error) => /^TypeError: [^]*\n +at /.test(printed(error)));
  });
});
