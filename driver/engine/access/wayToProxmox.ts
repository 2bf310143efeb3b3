import { proxmoxCause } from '@prox-ops/operations/diagnosis/causes';
import type { UnreadFact } from '@prox-ops/operations/runtime/read';

/** Waiting does not help if Proxmox refuses the token, or if its certificate is not trusted. */
export function wayToProxmox(failure: UnreadFact | undefined): string {
  const found = failure && proxmoxCause(failure);
  return found && found.cause.kind !== 'proxmox silent' ? found.next.text : 'Try again when Proxmox answers.';
}
