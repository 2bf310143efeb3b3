import assert from 'node:assert/strict';
import type { ChildProcess } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import {
  cordoned,
  generations,
  nodesOf,
  powerCut,
  providerHosts,
  runUntil,
  talosVersions,
  waitForOutput,
} from '../../support/engine-cluster';
import type { EngineLab, Finished } from '../../support/engine-lab';
import { assertInvariants } from '../../support/invariants';
import { QUICK_ROLL, SHORT_TIMEOUTS } from '../../support/rollout-cluster';
import { phaseOf, untilEvent } from '../../support/run-events';

const NODE = 'k8s-work-2';
const ROLL = [...QUICK_ROLL, '--nodes', NODE];
const JOB = { ROLL_NODES: `k8s-work-1 ${NODE}`, ROLL_STRATEGY: 'replace', ROLL_REASON: 'release' };

/**
 * The simulation interrupts runs at every request. Here real processes get the signals and leave their locks, and real
 * controllers replace the pods. Each test is another attempt to replace k8s-work-2, and only the last one succeeds.
 * Needs a rollout of Talos v1.12.5 that only k8s-work-1 has got.
 */
export function testInterruptions(engine: EngineLab): void {
  describe('the replacement of a worker', () => {
    let machines: Record<string, number>;
    before(() => void (machines = generations(engine)));

    const fileOf = (name: string) => join(dirname(engine.project), name);

    async function assertRestored(): Promise<void> {
      assert.deepEqual(generations(engine), machines);
      assert.equal(await cordoned(engine, NODE), false);
      await assertInvariants(engine);
    }

    /** One pod of this workload stays Terminating. */
    async function rollWithStuckPod(workload: string): Promise<Finished> {
      const { faults } = engine.lab;
      assert.ok((await nodesOf(engine, 'shop', workload)).includes(NODE), `${NODE} has no pod of ${workload}`);
      faults.set('pod-never-terminates', `${NODE}/${workload}`);
      const ended = await engine.proxOps(...ROLL, ...SHORT_TIMEOUTS).finally(() => faults.clear());
      assert.match(ended.output, new RegExp(String.raw`shop/${workload}-\S+ \(terminating\)`));
      return ended;
    }

    /** Sends a signal to the whole process group, as a terminal does. */
    function signalGroup({ pid }: ChildProcess, signal: 'SIGINT' | 'SIGHUP'): void {
      assert.ok(pid);
      process.kill(-pid, signal);
    }

    it('exits with 3 if a pod never terminates, and its successor runs', async () => {
      const { code, output } = await rollWithStuckPod('web');
      assert.equal(code, 3, output);
      await assertRestored();
    });

    it('treats one Ctrl-C as one, though the terminal and npm both send it', async () => {
      const driver = engine.beginInGroup(...ROLL, '--json');
      const finished = engine.finished(driver);
      await untilEvent(driver, phaseOf(NODE, 'drain'));
      signalGroup(driver, 'SIGINT');
      driver.kill('SIGINT');
      const { code, output } = await finished;
      assert.equal(code, 130, output);
      assert.doesNotMatch(output, /Stopped at once|received; terminating/);
      await assertRestored();
    });

    it('restores the node after the terminal was closed', async () => {
      const driver = engine.beginInGroup(...ROLL);
      const finished = engine.finished(driver);
      await waitForOutput(driver, /k8s-work-2: drain/);
      driver.stdout?.destroy();
      driver.stderr?.destroy();
      signalGroup(driver, 'SIGHUP');
      // Both the shell and the kernel send the signal when a terminal closes.
      signalGroup(driver, 'SIGHUP');
      assert.equal((await finished).code, 130);
      await assertRestored();
    });

    // When a job is cancelled, GitHub sends SIGINT, kills all processes soon after, and runs the steps with `always()`.
    it('restores the node in the last step of a cancelled job', async () => {
      const job = engine.beginWith({ ...JOB, GITHUB_STEP_SUMMARY: fileOf('roll.md') }, 'ci', 'roll', '--json');
      const ended = engine.finished(job);
      await untilEvent(job, phaseOf(NODE, 'evacuate'));
      job.kill('SIGINT');
      powerCut(job);
      await ended;
      // The summary of a killed job shows its progress.
      assert.match(readFileSync(fileOf('roll.md'), 'utf8'), /^### roll: lab\n\n.*0 of 1 node,/);

      const stopped = await engine.proxOpsWith({ GITHUB_STEP_SUMMARY: fileOf('stopped.md') }, 'ci', 'stopped');
      assert.equal(stopped.code, 0, stopped.output);
      assert.match(readFileSync(fileOf('stopped.md'), 'utf8'), /Stopped cleanly/);
      await assertRestored();
    });

    it('exits with 4 if a pod never terminates, and its anti-affinity keeps its successor from starting', async () => {
      const { code, output } = await rollWithStuckPod('api');
      assert.equal(code, 4, output);
      assert.match(output, /shop\/api has 2 of 3/);
    });

    it('is finished by the next job, also after a driver was killed (I8)', async () => {
      const { driver, finished } = await runUntil(engine, phaseOf(NODE, 'drain'), ...ROLL);
      driver.kill('SIGKILL');
      await finished;

      const again = await engine.proxOpsWith({ ...JOB, GITHUB_STEP_SUMMARY: fileOf('again.md') }, 'ci', 'roll');
      assert.equal(again.code, 0, again.output);
      assert.match(readFileSync(fileOf('again.md'), 'utf8'), /\*\*done, exit code 0\*\*, 1 of 1 node,/);
      const replaced = Object.keys(machines).filter((node) => generations(engine)[node] !== machines[node]);
      assert.deepEqual([replaced, talosVersions(engine)[NODE]], [[NODE], 'v1.12.5']);
      await assertInvariants(engine);
      assert.deepEqual(providerHosts(engine), [], 'provider hosts outlived their engine');
    });

    it('leaves only the other nodes stale in the scheduled checks', async () => {
      await engine.exits(0, 'ci', 'checks', fileOf('checks.json'));
      const text = readFileSync(fileOf('checks.json'), 'utf8');
      const findings = JSON.parse(text) as { id: string; ok: boolean; text: string }[];
      const versions = findings.find(({ id }) => id === 'stale-versions');
      assert.equal(versions?.ok, false);
      assert.deepEqual([...new Set(versions.text.match(/k8s-\w+-\d/g))].sort(), ['k8s-ctrl-1', 'k8s-work-3']);
      assert.equal(findings.find(({ id }) => id === 'secrets-age')?.ok, true);
      assert.doesNotMatch(text, /PRIVATE KEY|token:/);
    });
  });
}
