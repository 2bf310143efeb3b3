import type { Stack } from '@pulumi/pulumi/automation';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { savedAccess } from '../../../config/run/savedAccess';
import { PROXMOX_TOKEN } from '../../../config/values/secretKeys';
import { Blocked } from '../../run/exit';
import { decryptedConfig } from '../../engine/access/stackSecrets';
import { secrets } from '../../run/secretFilter';
import { clusterPorts } from '../../engine/access/ports';

/** Its key in the stack file. */
export const TOKEN_KEY = 'prox-ops:proxmoxToken';

/** Privileges by path. */
type Permissions = Record<string, Record<string, number> | undefined>;

/** Replaces the stack's Proxmox API token. */
export interface TokenChange {
  from: string;
  to: string;
}

/**
 * Checks that the new token has all permissions of the current one. Changes nothing.
 * @throws CommandError without the tokens.
 */
export async function checkToken(stack: Stack, endpoint: string, to: string): Promise<TokenChange> {
  if (!PROXMOX_TOKEN.test(to)) throw new Blocked(`--proxmox-token: expected USER@REALM!ID=UUID, found another format.`);
  const from = (await decryptedConfig(stack))[TOKEN_KEY]?.value;
  if (from === undefined)
    throw new Blocked(
      `This command cannot replace the token, because it is not among the stack's secrets (${TOKEN_KEY}). ` +
        `Put the new one into PROXMOX_VE_API_TOKEN or ${savedAccess(stack.workspace.workDir, stack.name).token}, wherever ` +
        `the old one is, and run ${proxOps('up')} to use it.`,
    );
  secrets.addToken(from);
  // The command runs again after an interrupt.
  if (from === to) return { from, to };
  const [before, after] = await Promise.all([permissionsOf(stack, endpoint, from), permissionsOf(stack, endpoint, to)]);
  const missing = lostPrivileges(before, after);
  if (missing.length > 0)
    throw new Blocked(`The new token lacks permissions that the current one has: ${missing.join(', ')}.`);
  return { from, to };
}

/** The name of a token, without its secret. */
export function tokenName(token: string): string {
  return token.slice(0, token.indexOf('='));
}

async function permissionsOf(stack: Stack, endpoint: string, token: string): Promise<Permissions> {
  try {
    return await clusterPorts(stack).proxmox(endpoint, token).get<Permissions>('/access/permissions');
  } catch (error) {
    throw new Blocked(`Proxmox does not accept the token ${tokenName(token)}: ${(error as Error).message}.`);
  }
}

/** Permissions that only `before` has, each as `path privilege`. */
export function lostPrivileges(before: Permissions, after: Permissions): string[] {
  return Object.entries(before).flatMap(([path, privileges = {}]) =>
    Object.keys(privileges)
      .filter((name) => after[path]?.[name] === undefined)
      .map((name) => `${path} ${name}`),
  );
}
