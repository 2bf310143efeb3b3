import assert from 'node:assert/strict';
import { StepError } from '../../../operations/src/runtime/findings/refusal';

/** Asserts that the step fails with a StepError whose message matches all patterns. */
export async function expectStepError(promise: Promise<unknown>, ...patterns: RegExp[]): Promise<StepError> {
  const error: unknown = await promise.then(
    () => assert.fail('expected the step to fail'),
    (thrown: unknown) => thrown,
  );
  assert.ok(error instanceof StepError, String(error));
  for (const pattern of patterns) assert.match(error.message, pattern);
  return error;
}
