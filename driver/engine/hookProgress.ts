import { HOOK_PROGRESS } from '@prox-ops/operations/runtime/progress';
import type { EngineEvent } from '@pulumi/pulumi/automation';
import { clean } from './engine';

/** What a hook of the program reports while it waits, such as for the image factory. */
export function hookProgressIn({ diagnosticEvent }: EngineEvent): string | undefined {
  const message = clean(diagnosticEvent?.message ?? '');
  return message.startsWith(HOOK_PROGRESS) ? message.slice(HOOK_PROGRESS.length) : undefined;
}
