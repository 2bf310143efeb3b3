import assert from 'node:assert/strict';
import { StepError, refusalsAbout } from '../../../operations/src/runtime/findings/refusal';
import {
  changeNodes,
  returnToService,
  takeOutOfService,
  type ChangeMethod,
  type Run,
} from '../../../operations/src/procedure/changeNodes';
import type { ChangeProgress } from '../../../operations/src/procedure/recovery';

type Call = 'leave' | 'change' | 'join' | 'restore';

const UNHEALTHY: ChangeProgress = { machine: 'changed', failed: 'health' };

describe('the procedure for a batch of nodes', () => {
  let calls: string[];
  let messages: string[];
  const run: Run = {
    ended: (node, ending, message = '') => {
      calls.push(`${node} ${ending}`);
      messages.push(message);
    },
    report: (message) => void messages.push(message),
  };

  beforeEach(() => {
    calls = [];
    messages = [];
  });

  function method(name: string, progress: ChangeProgress = { machine: 'old' }, ...failing: Call[]): ChangeMethod {
    const call = (what: Call) => async (): Promise<void> => {
      calls.push(`${what} ${name}`);
      if (failing.includes(what)) throw new Error(`${what} failed`);
    };
    const back = async (): Promise<'changed'> => {
      calls.push(`roll back ${name}`);
      return 'changed';
    };
    return {
      name,
      leave: call('leave'),
      change: call('change'),
      join: call('join'),
      restore: call('restore'),
      inspect: async () => progress,
      planRollback: async () => ({ evidence: { is: 'new failure', symptom: 'not Ready' }, manual: false, run: back }),
    };
  }

  it('can stop with all nodes out of service, and return them with other objects', async () => {
    assert.equal(await takeOutOfService([method('a'), method('b')], run), undefined);
    assert.deepEqual(calls.splice(0), ['leave a', 'leave b', 'change a', 'change b']);
    assert.equal(await returnToService([method('a'), method('b')], run), 'changed');
    assert.deepEqual(calls, ['join a', 'a changed', 'join b', 'b changed']);
  });

  it('restores the last node first, and drains no other, if one cannot leave', async () => {
    const batch = [method('a'), method('b', { machine: 'old', failed: 'drain' }, 'leave'), method('c')];
    assert.equal(await changeNodes(batch, run), 'restored');
    assert.deepEqual(calls, [
      'leave a',
      'leave b',
      ...['c', 'b', 'a'].flatMap((one) => [`restore ${one}`, `${one} restored`]),
    ]);
  });

  for (const [failing, expected] of [
    [undefined, 'check a, check b, cordon a, cordon b, leave a, leave b, change a, change b'],
    ['cordon', 'check a, check b, cordon a, restore b, b restored, restore a, a restored'],
  ] as const)
    it(`checks and cordons all nodes before it drains one${failing ? ', and restores all if that fails' : ''}`, async () => {
      const batch = ['a', 'b'].map((name) => {
        const call = (stage: string) => async () => {
          calls.push(`${stage} ${name}`);
          if (stage === failing) throw new Error(`${stage} failed`);
        };
        return { ...method(name), check: call('check'), cordon: call('cordon') };
      });
      await takeOutOfService(batch, run);
      assert.equal(calls.join(', '), expected);
    });

  for (const [stage, why] of [
    ['check', 'did not pass its first check'],
    ['cordon', 'could not be cordoned'],
    ['leave', 'could not be drained'],
  ] as const)
    it(`says that another node of the batch ${why}`, async () => {
      await takeOutOfService([method('a'), { ...method('b'), [stage]: () => Promise.reject(new Error('no')) }], run);
      assert.equal(messages.at(-1), `b of the same batch ${why}.`);
    });

  const stopped = (or: 'abort' | 'roll back') =>
    new StepError(
      'a',
      'drain',
      refusalsAbout('pod')('pod-not-evictable', {
        object: 'a',
        message: 'A pod stays.',
        remedy: { fix: 'fix it', or },
      }),
      'z',
    );
  /** As it is thrown in this process, and as the driver throws it for an update. */
  const bothWays = (error: StepError) => [error, Object.assign(new Error(error.message), { stopped: error })];

  it('does not suggest a rollback of an unchanged node that cannot be restored', async () => {
    for (const error of bothWays(stopped('roll back'))) {
      const unchanged = method('a', { machine: 'old', failed: 'drain' }, 'leave');
      unchanged.restore = () => Promise.reject(error);
      assert.equal(await changeNodes([unchanged], run), 'unfinished');
      assert.match(
        messages.at(-1) ?? '',
        /^leave failed\nThe node could not be returned to service\. a could not .*\nNext: fix it, then run npx prox-ops roll$/,
      );
    }
  });

  it('says what to fix, but does not suggest abort, after it has restored the node', async () => {
    for (const error of bothWays(stopped('abort'))) {
      const restored = method('a', { machine: 'old', failed: 'drain' });
      restored.leave = () => Promise.reject(error);
      assert.equal(await changeNodes([restored], run), 'restored');
      assert.equal(
        messages.at(-1),
        'a could not be drained. A pod stays.\nNext: fix it, then run the same command again',
      );
    }
  });

  it('reports a refusal as locked if another run is the reason', async () => {
    const batch = [method('a', { machine: 'untouched', failed: 'preflight' }, 'leave')];
    assert.equal(await changeNodes(batch, { ...run, isLocked: async () => true }), 'locked');
  });

  it('returns the healthy nodes before it rolls one back', async () => {
    assert.equal(await changeNodes([method('a', UNHEALTHY, 'join'), method('b')], run), 'rolled back');
    assert.deepEqual(calls.slice(4), ['join a', 'join b', 'b changed', 'a unfinished', 'roll back a']);
  });

  it('rolls no node back while another one stays out of service', async () => {
    for (const other of [method('b', UNHEALTHY, 'join'), method('b', { machine: 'old' }, 'change', 'restore')])
      assert.equal(await changeNodes([method('a', UNHEALTHY, 'join'), other], run), 'unfinished');
    assert.doesNotMatch(calls.join(), /roll back/);
  });

  it('finishes a node whose VM someone else has deleted', async () => {
    assert.equal(
      await changeNodes([method('a', { machine: 'changed', failed: 'delete VM' }, 'change')], run),
      'changed',
    );
  });

  it('finishes a changed node if none of its phases has failed, but starts no machine after a failed shutdown', async () => {
    assert.equal(await changeNodes([method('a', { machine: 'changed' }, 'change')], run), 'changed');
    assert.equal(await changeNodes([method('host', { machine: 'off' }, 'change')], run), 'unfinished');
    assert.deepEqual(calls.slice(-3), ['leave host', 'change host', 'host unfinished']);
  });

  it('records a change only after the node has joined', async () => {
    const record = async (): Promise<void> => void calls.push('record');
    await changeNodes(
      [
        { ...method('a'), record },
        { ...method('b', { machine: 'changed' }, 'join'), record },
      ],
      run,
    );
    assert.deepEqual(calls.slice(4), ['join a', 'record', 'a changed', 'join b', 'b unfinished']);
  });

  it('holds a node whose state cannot be read', async () => {
    const unknown = { ...method('a', UNHEALTHY, 'change'), inspect: () => Promise.reject(new Error('no answer')) };
    assert.equal(await changeNodes([unknown], run), 'unfinished');
    assert.deepEqual(messages, ['change failed\nno answer']);
  });

  it('says why it holds a node whose join has failed', async () => {
    await changeNodes(
      [{ ...method('a', UNHEALTHY, 'join'), inspect: () => Promise.reject(new Error('no answer')) }],
      run,
    );
    assert.equal(messages.at(-1), 'join failed\nno answer');
    await changeNodes([method('a', { machine: 'old', failed: 'drain', onlyForwards: 'etcd is newer.' }, 'join')], run);
    assert.equal(messages.at(-1), 'join failed\netcd is newer.');
  });

  it('holds a node after a failed join, unless its new machine has failed or its change is reversible', async () => {
    for (const machine of ['untouched', 'old', 'deleting', 'changed', 'off'] as const)
      for (const failed of [undefined, 'delete VM', 'health'] as const) {
        const node = method('a', { machine, failed }, 'join');
        const isAtFault = machine === 'changed' && failed === 'health';
        assert.equal(await changeNodes([node], run), isAtFault ? 'rolled back' : 'unfinished');
        const reverted = await changeNodes([{ ...node, isReversible: true }], run);
        assert.equal(reverted, machine === 'untouched' ? 'unfinished' : 'restored');
      }
  });

  it('never restores a node that can only go forwards: abort holds it, and resume finishes it', async () => {
    const batch = [method('a', { machine: 'old', onlyForwards: 'etcd is newer' })];
    assert.equal(await returnToService(batch, run, 'abort'), 'unfinished');
    assert.match(messages.join(), /cannot return to service\. etcd is newer/);
    assert.equal(await returnToService(batch, run, 'resume'), 'changed');
    assert.deepEqual(calls, ['a unfinished', 'join a', 'a changed']);
  });
});
