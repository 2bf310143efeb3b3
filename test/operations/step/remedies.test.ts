import assert from 'node:assert/strict';
import { lifecycleProvider } from '../../../operations/src/lifecycle/providers';
import { continueStep } from '../../../operations/src/lifecycle/steps';
import { checkBeforeStop } from '../../../operations/src/methods/inPlace/beforeStop';
import { type Remedy, refusalsAbout, StepError } from '../../../operations/src/runtime/findings/refusal';
import { type NextAction, remedyText } from '../../../operations/src/runtime/findings/remedy';
import { runEnvironment, type RunningCommand } from '../../../operations/src/runtime/contract/runContext';
import { splitData } from '../../../operations/src/runtime/findings/throughEngine';
import { expectStepError } from '../support/expectStepError';
import { World } from '../support/world';

const HOST = { host: 'pve1', batch: ['w1'] };
const AGAIN = 'run the same command again';

describe('a remedy', () => {
  const ABORT: NextAction = { fix: 'fix it', or: 'abort' };
  const ROLL_BACK: NextAction = { or: 'roll back', accept: ['continue', ['a/b', 'a/b', 'c']] };
  const OR_ABORT = '\nTo return the node to service unchanged instead, run npx prox-ops abort';
  const OR_ROLL_BACK = '\nTo give the node its previous release instead, run npx prox-ops rollback w1';
  const SETTING = 'rollout.acceptMissing=a/b,c';
  const texts = (command: RunningCommand) => [ABORT, ROLL_BACK].map((remedy) => remedyText(remedy, command, 'w1'));

  it('names roll after roll, up and a direct pulumi up', () => {
    for (const command of [{ name: 'roll' }, { name: 'up' }, {}])
      assert.deepEqual(texts(command), [
        `fix it, then run npx prox-ops roll${OR_ABORT}`,
        `run npx prox-ops roll${OR_ROLL_BACK}\nTo continue: npx prox-ops roll --set ${SETTING}`,
      ]);
  });

  it('offers --set after a reboot, but no rollback', () =>
    assert.deepEqual(texts({ name: 'reboot' }), [
      `fix it, then ${AGAIN}${OR_ABORT}`,
      `${AGAIN}\nTo continue: the same command with --set ${SETTING}`,
    ]));

  it('names the stack file after a command without --set', () =>
    assert.ok(texts({ name: 'shutdown' }).join().endsWith('add a/b, c to rollout.acceptMissing in the stack file')));

  it('names no command of a rollout for a host or a shutdown', () => {
    for (const name of ['host drain', 'host resume'])
      assert.deepEqual(texts({ name }), [
        `fix it, then ${AGAIN}`,
        `${AGAIN}\nTo continue: the same command with --set ${SETTING}`,
      ]);
    for (const name of ['shutdown', 'start']) assert.doesNotMatch(texts({ name }).join(), /prox-ops/);
  });

  it('has the flags of the stack in each command', () => {
    const text = texts({ name: 'roll', stackFlags: ['--stack prod'] }).join();
    assert.equal(text.match(/npx prox-ops [^,;]*?(,c)? --stack prod/g)?.length, 5);
  });

  it('is worded for a refusal, unless it is text already', () => {
    const refusal = (remedy: Remedy) => refusalsAbout('node')('step-failed', { object: 'a', message: 'a', remedy });
    assert.equal(refusal('call Bob').advice, 'call Bob');
    assert.equal(refusal({ fix: 'fix it' }).advice, 'fix it, then run npx prox-ops roll');
    assert.equal(new StepError('w1', 'drain', refusal('d'), 'c').advice, 'd');
  });
});

describe('the error of a step', () => {
  let world: World;
  beforeEach(() => void (world = new World()));

  function stopWithoutCordon(given = {}): Promise<void> {
    const { ctx, deps } = world.run('run-1');
    return world.clock.run(continueStep('etcd', world.inputs('w1'), checkBeforeStop, { ...ctx, ...given }, deps));
  }

  /** The message that the engine gets. */
  async function failInProvider(command: RunningCommand, given = {}): Promise<string> {
    const { ctx, deps } = world.run('run-1');
    const provider = lifecycleProvider('turn', { ...ctx, ...given }, { ...deps, env: runEnvironment({ command }) });
    return (await expectStepError(world.clock.run(provider.delete('w1/turn', world.inputs('w1'))))).message;
  }

  it('advises abort for a node that was uncordoned', () =>
    expectStepError(stopWithoutCordon(), /Next: run npx prox-ops abort w1\nThen run npx prox-ops roll\n/));

  it('does not advise abort while a host is drained, when abort is refused', () =>
    expectStepError(stopWithoutCordon(HOST), /Next: run the same command again\n[^\n]*drains[^\n]*$/));

  it('does not advise abort for another machine with the id of the VM, while a host is drained', async () => {
    Object.assign(world.proxmox.vms.get(8011)!, { name: 'nas' });
    const { message } = splitData(await failInProvider({}, HOST));
    assert.match(message, /prox-ops status\nThen run the same command again$/);
  });

  it('reaches the driver as data, without secrets', async () => {
    const token = world.inputs('w1').access.proxmoxToken;
    world.proxmox.vm = () =>
      Promise.reject(
        refusalsAbout('proxmox')('vm-down', {
          object: 'w1',
          message: 'It has no VM.',
          remedy: { fix: `try ${token}`, or: 'abort' },
        }),
      );
    const sent = await failInProvider({ name: 'roll', stackFlags: ['--stack prod'] });
    assert.doesNotMatch(sent, /12345678-aaaa/);
    const { message, stopped } = splitData(sent);
    assert.match(message, /^The change of w1 cannot begin\..*\n.*\nTo return .* run npx prox-ops abort --stack prod$/);
    assert.equal(stopped?.message, message);
    assert.equal(stopped.with({ or: undefined }).advice, 'try [secret], then run npx prox-ops roll --stack prod');
  });

  it('is only its message in a direct pulumi up', async () => {
    world.proxmox.vm = () => Promise.reject(new Error('no route'));
    assert.match(await failInProvider({}), /no route.*\n.*\n.*npx prox-ops abort$/);
  });
});
