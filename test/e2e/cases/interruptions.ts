import assert from 'node:assert/strict';
import type { ChildProcess } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import {
  cordoned,
  generations,
  powerCut,
  release,
  rollAt,
  talosVersions,
  waitForOutput,
} from '../../support/engine-cluster';
import { assertInvariants } from '../../support/invariants';
import type { RolloutCluster } from '../../support/rollout-cluster';
import { outcomesOf, phaseOf, untilEvent } from '../../support/run-events';

/** The simulation interrupts runs at every request. Here real processes get the signals, and leave their locks. */
export function testInterruptions(cluster: RolloutCluster): void {
  describe('a rollout', () => {
    const { engine } = cluster;

    describe('with concurrent runs, Ctrl-C and a closed terminal', () => {
      it('lets only one of two runs work; the other exits with 5 and names it', async () => {
        await cluster.releaseFor('k8s-work-1');
        const before = generations(engine);
        const { finished } = await rollAt(engine, 'k8s-work-1', 'drain');
        assert.match(await engine.exits(5, 'roll', '--yes', '--nodes', 'k8s-work-2'), /\S+@\S+ \(pid \d+\)/);
        assert.deepEqual(outcomesOf(await finished), { 'k8s-work-1': 'replaced' });
        assert.equal(generations(engine)['k8s-work-2'], before['k8s-work-2']);
        await assertInvariants(engine);
      });

      /** Sends a signal to the whole process group, as a terminal does. */
      function signalGroup({ pid }: ChildProcess, signal: 'SIGINT' | 'SIGHUP'): void {
        assert.ok(pid);
        process.kill(-pid, signal);
      }

      it('treats one Ctrl-C as one, though the terminal and npm both send it', async () => {
        const node = 'k8s-work-1';
        await cluster.releaseFor(node);
        const before = generations(engine);
        const driver = engine.beginInGroup('roll', '--yes', '--json', '--nodes', node);
        const finished = engine.finished(driver);
        await untilEvent(driver, phaseOf(node, 'drain'));
        signalGroup(driver, 'SIGINT');
        driver.kill('SIGINT');
        const { code, output } = await finished;
        assert.equal(code, 130, output);
        assert.doesNotMatch(output, /Stopped at once|received; terminating/);
        assert.deepEqual(generations(engine), before);
        assert.equal(await cordoned(engine, node), false);
        await assertInvariants(engine);
      });

      it('restores the node after the terminal was closed', async () => {
        await cluster.releaseFor('k8s-work-1');
        const before = generations(engine);
        const driver = engine.beginInGroup('roll', '--yes', '--nodes', 'k8s-work-1');
        const finished = engine.finished(driver);
        await waitForOutput(driver, /k8s-work-1: drain/);
        driver.stdout?.destroy();
        driver.stderr?.destroy();
        signalGroup(driver, 'SIGHUP');
        // Both the shell and the kernel send the signal when a terminal closes.
        signalGroup(driver, 'SIGHUP');
        const { code } = await finished;
        assert.equal(code, 130);
        assert.deepEqual(generations(engine), before);
        assert.equal(await cordoned(engine, 'k8s-work-1'), false);
        await assertInvariants(engine);
      });
    });

    // When a job is cancelled, GitHub sends SIGINT, kills all processes soon after, and runs the steps with `always()`.
    describe('whose job is cancelled', () => {
      before(() => cluster.releaseFor('k8s-work-2'));

      const summary = (name: string) => join(dirname(cluster.engine.project), name);

      it('restores the node in the last step of the job, and says how to resume', async () => {
        const before = generations(engine);
        const asked = {
          ROLL_NODES: 'k8s-work-2',
          ROLL_STRATEGY: 'replace',
          ROLL_REASON: 'release',
          GITHUB_STEP_SUMMARY: summary('roll.md'),
        };
        const job = engine.beginWith(asked, 'ci', 'roll', '--json');
        const ended = engine.finished(job);
        await untilEvent(job, phaseOf('k8s-work-2', 'evacuate'));
        job.kill('SIGINT');
        powerCut(job);
        await ended;
        // The summary of a killed job shows its progress.
        assert.match(readFileSync(summary('roll.md'), 'utf8'), /^### roll: lab\n\n.*0 of 1 node,/);

        const last = { GITHUB_STEP_SUMMARY: summary('stopped.md') };
        const stopped = await engine.proxOpsWith(last, 'ci', 'stopped');
        assert.equal(stopped.code, 0, stopped.output);

        assert.match(readFileSync(summary('stopped.md'), 'utf8'), /Stopped cleanly/);
        assert.equal(await cordoned(engine, 'k8s-work-2'), false);
        assert.deepEqual(generations(engine), before);
        await assertInvariants(engine);
      });

      it('finishes when the job is run again', async () => {
        const asked = { ROLL_NODES: 'k8s-work-2', ROLL_STRATEGY: 'replace', GITHUB_STEP_SUMMARY: summary('again.md') };
        const again = await engine.proxOpsWith(asked, 'ci', 'roll');
        assert.equal(again.code, 0, again.output);
        assert.equal(talosVersions(engine)['k8s-work-2'], 'v1.12.4');
        assert.match(readFileSync(summary('again.md'), 'utf8'), /\*\*done, exit code 0\*\*, 1 of 1 node,/);
        await assertInvariants(engine);
      });

      it('is reported by the scheduled checks: only the nodes that were not replaced are stale', async () => {
        await release(engine, 'v1.12.5');
        const file = summary('checks.json');
        const done = await engine.proxOps('ci', 'checks', file);
        assert.equal(done.code, 0, done.output);
        const findings = JSON.parse(readFileSync(file, 'utf8')) as { id: string; ok: boolean; text: string }[];
        const versions = findings.find(({ id }) => id === 'stale-versions');

        const stale = Object.entries(talosVersions(engine)).flatMap(([node, talos]) =>
          talos === 'v1.12.5' ? [] : node,
        );
        assert.equal(versions?.ok, false);
        assert.deepEqual([...new Set(versions.text.match(/k8s-\w+-\d/g))].sort(), stale.sort());
        assert.deepEqual(findings.find(({ id }) => id === 'secrets-age')?.ok, true);
        assert.doesNotMatch(readFileSync(file, 'utf8'), /PRIVATE KEY|token:/);
      });
    });

    describe('whose driver is killed (I8)', () => {
      it('finishes a worker whose engine has ended with it', () =>
        cluster.disturbAt('k8s-work-2', 'drain', (driver) => driver.kill('SIGKILL')));
    });
  });
}
