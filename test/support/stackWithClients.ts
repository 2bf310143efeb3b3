import type { Stack } from '@pulumi/pulumi/automation';
import type { StateEntry } from '../../driver/engine/state/deployment';
import { TOKEN } from '../components/support/recording';
import { stackInMemory } from './stackInMemory';

/** A stack with these entries, whose clients are the given fakes. */
export function stackWithClients(resources: StateEntry[], clients: { talos?: object; proxmox: object }): Stack {
  const [stack] = stackInMemory({ version: 3, deployment: { resources } });
  Object.assign((stack as unknown as { ports: object }).ports, {
    talos: () => clients.talos,
    proxmox: () => clients.proxmox,
    configWithoutCli: async () => ({ 'prox-ops:proxmoxToken': { value: TOKEN } }),
  });
  return stack;
}
