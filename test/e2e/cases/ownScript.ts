import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { cordoned, familyOf, generations, killAt, runPod } from '../../support/engine-cluster';
import type { EngineLab } from '../../support/engine-lab';
import { assertInvariants } from '../../support/invariants';
import { operations, SPARE, WORKER } from '../../support/owners-program';
import { phaseOf, untilEvent } from '../../support/run-events';
import type { Scripts } from '../../support/script';

function isRunning(pid: number): boolean {
  try {
    return !/\) Z /.test(readFileSync(`/proc/${pid}/stat`, 'utf8'));
  } catch {
    return false;
  }
}

/** Needs the owner's program and an armed monitor. Gives k8s-work-1 a new VM, and leaves nothing pending. */
export function testOwnScript(engine: EngineLab, scripts: Scripts): void {
  describe('with a script', () => {
    afterEach(() => assert.deepEqual(operations(engine), []));

    it('gets the kubeconfig, the check of the policies, and a backup', async () => {
      writeFileSync(join(dirname(engine.project), 'passphrase'), 'a passphrase for the archive');
      const result = await scripts.succeeds(`
        const { kind } = JSON.parse(await stack.kubeconfig());
        const { bytes } = await stack.backup({ file: '../script.age', passphraseFile: '../passphrase' });
        return [kind, (await stack.check()).ok, bytes > 0];`);
      assert.deepEqual(result, ['Config', true, true]);
    });

    it('gets the findings of a blocked rollout', async () => {
      await runPod(engine, 'debug', WORKER);
      const { result } = await scripts.call(
        `await stack.roll({ ...run, replace: ['${WORKER}'], set: { 'rollout.evictUnmanagedPods': false } });`,
      );
      assert.deepEqual([result.name, result.exitCode], ['ProxOpsError', 2], result.message);
      assert.match(JSON.stringify(result.findings), /"severity":"blocker"[^]*default\/debug/);
    });

    it('changes nothing unless confirm accepts the plan that plan returns', async () => {
      const before = generations(engine);
      const { error, shown, planned } = await scripts.succeeds(`
        const options = { replace: ['${WORKER}', '${SPARE}'] };
        const changes = ({ nodes }) => nodes.map(({ name, action }) => action + ' ' + name);
        let shown;
        const error = await stack.roll({ ...options, confirm: (plan) => ((shown = plan), false) }).catch(failure);
        return { error, shown: changes(shown), planned: changes(await stack.plan(options)) };`);
      assert.deepEqual([[...shown].sort(), planned], [[`replace ${WORKER}`, `replace ${SPARE}`], shown]);
      assert.deepEqual([error.exitCode, error.stoppedBy, generations(engine)], [130, 'confirm', before]);
    });

    it('returns the node to service when its signal is aborted', async () => {
      const { result } = await scripts.call(`
        const stop = new AbortController();
        const abortAtDrain = (event) => event.type === 'phase.started' && event.phase === 'drain' && stop.abort();
        await stack.roll({ ...run, replace: ['${SPARE}'], onEvent: abortAtDrain, signal: stop.signal });`);
      assert.deepEqual([result.exitCode, result.stoppedBy], [130, 'signal'], result.message);
      assert.equal(await cordoned(engine, SPARE), false);
    });

    it('aborts a killed rollout', async () => {
      await killAt(engine, phaseOf(SPARE, 'drain'), 'roll', '--replace', SPARE, '--yes');
      assert.equal((await scripts.succeeds('return stack.abort(run);')).outcome, 'done');
      assert.equal(await cordoned(engine, SPARE), false);
    });

    it('ends its run when it is killed in the middle of a node', async () => {
      const script = scripts.begin(`await stack.roll({ ...run, replace: ['${WORKER}'] });`);
      await untilEvent(script, phaseOf(WORKER, 'evacuate'));
      const family = familyOf(script);
      script.kill('SIGKILL');
      for (let left = 600; family.some(isRunning); left--)
        await sleep(left > 0 ? 100 : assert.fail('the run continues'));
      assert.equal(await cordoned(engine, WORKER), true);
    });

    it('finishes that node unasked, and stops cleanly when beforeNode throws, with the error of the script', async () => {
      const { result, events } = await scripts.call(`
        const beforeNode = async ({ name }) => {
          const { lease } = await stack.status();
          throw new RangeError('the shop is down before ' + name + ', with nodes out: ' + lease.inProgress.length);
        };
        await stack.roll({ ...run, replace: ['${WORKER}', '${SPARE}'], beforeNode });`);
      assert.equal(result.message, `the shop is down before ${SPARE}, with nodes out: 0`);
      assert.equal(result.name, 'RangeError');
      const ends = events.flatMap((event) => (event.type === 'node.finished' ? `${event.node} ${event.outcome}` : []));
      assert.deepEqual(ends, [`${WORKER} replaced`]);
      await assertInvariants(engine);
    });
  });
}
