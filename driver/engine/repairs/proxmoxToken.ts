import { machines } from '@prox-ops/operations/clients/proxmox/guests';
import { ProxmoxError } from '@prox-ops/operations/clients/proxmox/request';
import { onError } from '@prox-ops/operations/runtime/errors';
import type { Stack } from '@pulumi/pulumi/automation';
import { valueAt } from '../../../config/reading/values';
import { proxmoxToken } from '../access/access';
import { proxmoxOf } from '../access/clients';
import { type Deployment, plain } from '../state/deployment';
import { PROXMOX_PROVIDER } from '../state/stateEntries';
import { withTokenSince } from './credentials';
import { withToken } from './restored';

/**
 * A node leaves with the token that it has in the state, and an update with targets keeps that of the provider.
 * @returns undefined if the state has no other token, or if Proxmox does not accept the current one.
 */
export async function withCurrentToken(stack: Stack, state: Deployment): Promise<Deployment | undefined> {
  const held = (state.deployment.resources ?? [])
    .map(({ type, inputs, outputs }) =>
      type === PROXMOX_PROVIDER ? plain(inputs?.['apiToken']) : valueAt(plain(outputs?.['access']), ['proxmoxToken']),
    )
    .filter((token): token is string => typeof token === 'string' && token !== '');
  if (held.length === 0) return undefined;
  const current = await proxmoxToken(stack);
  const old = [...new Set(held).difference(new Set([current]))];
  if (old.length === 0 || current === '') return undefined;
  const isAccepted = await machines((await proxmoxOf(stack)).writer).catch(onError([ProxmoxError], () => undefined));
  if (!isAccepted) return undefined;
  return withTokenSince(
    old.reduce((all, token) => withToken(all, token, current), state),
    new Date(),
  );
}
