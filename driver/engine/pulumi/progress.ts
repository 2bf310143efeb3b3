import { progressIn } from '@prox-ops/operations/runtime/contract/printedProgress';
import type { Progress } from '@prox-ops/operations/runtime/contract/progress';
import type { EngineEvent } from '@pulumi/pulumi/automation';
import { withoutColourCodes } from './engine';

/** What the steps and hooks of an update report in this event. */
export function progressOf({ diagnosticEvent }: EngineEvent): Progress[] {
  return diagnosticEvent?.severity === 'info' ? progressIn(withoutColourCodes(diagnosticEvent.message)) : [];
}
