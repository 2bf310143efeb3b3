import { clusterPorts } from '../../engine/access/ports';
import { StackView } from '../../engine/view';
import type { ExitCode } from '../../run/exit';
import type { Result } from '../common/outcome';
import type { Caller, Request } from '../common/request';
import type { Session } from '../common/run';
import type { Attempt, End, KnownPreview } from './attempt';
import { recordLateJoins, removeInterruptedVms, revertSettings } from './leftovers';
import { attemptAt, endAfterPart, finishBeforeAdoption } from './parts';
import { rollOut } from './rollOut';
import { refuseWrongNodes } from './rollPass';
import { confirm, endIfDone, endIfLate, enforcePolicies, makePlan, preflight, read } from './rollPhases';
import { findingsField } from '../../run/publishedFindings';

/**
 * Changes every node that differs from the stack file, one after the other, or several workers at a time. No node is changed
 * before the user has confirmed it. Failures are logged, not thrown.
 * @param known a preview that was just made. @returns the exit code.
 */
export async function roll(
  session: Session,
  request: Request,
  caller: Caller,
  known?: KnownPreview,
): Promise<ExitCode> {
  const started = Date.now();
  const began = clusterPorts(session.stack).clock.now();
  await refuseWrongNodes(new StackView(session.stack), request);
  const first: Attempt = { session, request, caller, began, known, scope: 'whole', confirmed: [] };
  const { outcome, exitCode, message, findings } = await resultOf(first);
  session.log.emit({
    type: 'run.finished',
    outcome,
    ms: Date.now() - started,
    exitCode,
    message,
    ...findingsField(findings),
  });
  return exitCode;
}

/** Each phase passes on what it has got, perhaps with more, or ends the attempt. */
function runPhases(attempt: Attempt): Promise<End> {
  return read(attempt)
    .then(phase(revertSettings))
    .then(phase(finishBeforeAdoption))
    .then(phase(makePlan))
    .then(phase(recordLateJoins))
    .then(phase(endIfDone))
    .then(phase(preflight))
    .then(phase(removeInterruptedVms))
    .then(phase(endIfLate))
    .then(phase(enforcePolicies))
    .then(phase(confirm))
    .then(phase(rollOut));
}

async function resultOf(attempt: Attempt): Promise<Result> {
  let end = await runPhases(attempt);
  if (end.next === 'finish a part')
    end = endAfterPart(end.attempt, end.part, await resultOf(attemptAt(end.part, end.attempt)));
  return end.next === 'exit' ? end.result : resultOf(end.attempt);
}

/** Skips a phase once the attempt has ended. */
function phase<In extends object, Out>(act: (pass: In) => Out): (given: In | End) => Out | End {
  const hasEnded = (given: In | End): given is End => 'next' in given;
  return (given) => (hasEnded(given) ? given : act(given));
}
