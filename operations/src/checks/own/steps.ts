import { isBroken } from '../../cluster/nodes.js';
import { timeoutOf } from '../../runtime/contract/ownCheckDefinition.js';
import { ownChecks } from './ownChecks.js';
import { runChecks, passedText, checkContextOf } from '../runner.js';
import { listed, mismatchText } from '../../runtime/errors.js';
import type { PollResult } from '../../runtime/time/waiting.js';
import { refusalsAbout } from '../../runtime/findings/refusal.js';
import { waitFor, type Step } from '../../step/step.js';
import { excusedNodes } from '../../node/brokenNodes.js';
import { readNode } from '../../node/cordon.js';

const refusal = refusalsAbout('health');

/** Milliseconds between two rounds. */
const POLL = 10_000;

export const FIX_OWN_CHECK = 'wait until it passes, fix what it has found, or correct it in rollout.checks';

/** Call while the node is in service. @throws Refusal after the timeout of a check. */
export async function ownChecksBefore(step: Step): Promise<void> {
  if (!(await areDue(step))) return;
  // A broken node may be why they fail.
  if (isBroken(await readNode(step))) step.report('it is not healthy: rollout.checks must pass only afterwards');
  else await waitForOwnChecks(step);
}

/** Call when the node is healthy. @throws Refusal after the timeout of a check. */
export async function ownChecksAfter(step: Step): Promise<void> {
  if (!(await areDue(step))) return;
  await waitForOwnChecks(step);
}

/** In a batch, they run before its first node and after its last one. Of several broken nodes, after the last one. */
async function areDue(step: Step): Promise<boolean> {
  return step.settings.checks !== undefined && (await excusedNodes(step)).length === 0;
}

/** All must pass in the same round. A timeout counts the time in which its check has failed. */
async function waitForOwnChecks(step: Step): Promise<void> {
  const { settings, node, deps } = step;
  const { clock } = step.ctx;
  const checks = ownChecks(settings, { env: deps.env, node: node.name });
  const timeouts = (settings.checks ?? []).map(timeoutOf);
  const failedFor: number[] = [];
  let lastRound = clock.elapsed();
  const look = async (): Promise<PollResult<string>> => {
    const report = await runChecks(checkContextOf(step), checks);
    const seconds = (clock.elapsed() - lastRound) / 1000;
    lastRound = clock.elapsed();
    const left = report.checks.flatMap(({ id, describe, result }, index) => {
      if (result.outcome !== 'fail') return [];
      failedFor[index] = (failedFor[index] ?? 0) + seconds;
      if (failedFor[index] < (timeouts[index] ?? 0)) return [`${describe} (${result.found})`];
      const expected = `rollout.${id} (${describe}) to pass within ${timeouts[index]} s`;
      const message = `Your check rollout.${id} (${describe}) did not pass within ${timeouts[index]} s. ${mismatchText(result)}`;
      throw refusal('own-check-fails', {
        object: `rollout.${id}`,
        message,
        expected,
        found: result.found,
        remedy: { fix: FIX_OWN_CHECK },
      });
    });
    return left.length === 0 ? { done: passedText(report) } : { waiting: listed(left) };
  };
  step.report(`rollout.checks: ${await waitFor(step, { timeout: Infinity, every: POLL, look })}`);
}
