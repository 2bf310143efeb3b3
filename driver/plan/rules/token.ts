import { ProxmoxError } from '@prox-ops/operations/clients/proxmox/request';
import { proxmoxCause } from '@prox-ops/operations/diagnosis/causes';
import type { Finding } from '@prox-ops/operations/runtime/findings/finding';
import { unknownOf } from '@prox-ops/operations/runtime/read';
import { withNext } from '@prox-ops/operations/runtime/words';
import { hasProxmox } from '../../../config/nodes/metal';
import type { StackConfig } from '../../../config/schema';
import { Blocked, type CommandError } from '../../run/exit';
import { missingPrivileges } from '@prox-ops/operations/preflight/rules/proxmox/privileges';
import { neededPrivileges } from '../../../config/machines/privileges';
import { readTokenAccess } from '../privileges';

/** Asks Proxmox which privileges the API token lacks. @throws Blocked if Proxmox does not say. */
export async function tokenFindings(token: string, config: StackConfig): Promise<Finding[]> {
  if (!hasProxmox(config)) return [];
  const access = await readTokenAccess(config.proxmox.endpoint, token, []).catch((error: unknown) => {
    if (!(error instanceof ProxmoxError)) throw error;
    throw noAccess(error, token, config.proxmox.endpoint);
  });
  return missingPrivileges(access, neededPrivileges(config));
}

/** Exported for its test. */
export function noAccess(error: ProxmoxError, token: string, endpoint: string): CommandError {
  const { message, next: way } = proxmoxCause(unknownOf(error))!;
  return new Blocked(
    withNext(`${message} Its address is ${endpoint}, and the token is ${token.split('=')[0] ?? ''}.`, way.text),
  );
}
