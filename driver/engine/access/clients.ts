import type { ProxmoxClient } from '@prox-ops/operations/clients/proxmox/client';
import type { TalosCli } from '@prox-ops/operations/clients/talos';
import type { StackConfig } from '../../../config/schema';
import { stackConfig } from '../../stack/stackFile';
import { proxmoxToken, talosAccess } from './access';
import type { ReadableStack } from '../state/directRead';
import { clusterPorts } from './ports';
import { credentialsIn } from '../repairs/unfinishedBuild';
import type { StackState } from '../state/state';

/** The Proxmox of a stack, with the stack's token. */
export async function proxmoxOf(stack: ReadableStack, config?: StackConfig): Promise<ProxmoxClient> {
  const { endpoint } = (config ?? (await stackConfig(stack))).proxmox;
  return clusterPorts(stack).proxmox(endpoint, await proxmoxToken(stack));
}

/** The Talos APIs of a stack, as their administrator. @throws CommandError while the stack has no Talos secrets. */
export async function talosOf(stack: ReadableStack): Promise<TalosCli> {
  return clusterPorts(stack).talos(await talosAccess(stack));
}

/** The same for a caller that has read the state already. Until its first update, an adopted stack has no outputs. */
export function talosIn(stack: ReadableStack, state: Pick<StackState, 'outputs' | 'resources'>): TalosCli {
  const output = state.outputs()['talosconfig'] as string | undefined;
  return clusterPorts(stack).talos(output ?? credentialsIn(state).talosconfig ?? '');
}
