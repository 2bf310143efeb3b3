import { ProxmoxWriter } from '@prox-ops/operations/clients/proxmox/writer';
import { TalosCli } from '@prox-ops/operations/clients/talos';
import { awaitCaCertificates } from '@prox-ops/operations/cluster/caCertificates';
import { awaitNewMachine } from '@prox-ops/operations/node/ownMachine';
import type { ClusterAccess, NodeTarget } from '@prox-ops/operations/runtime/contract/contract';
import { realClock } from '@prox-ops/operations/runtime/time/clock';
import { writeOptions } from '@prox-ops/operations/vmOptions/writeOptions';
import type * as pulumi from '@pulumi/pulumi';
import { awaitOutput } from './settingsGuards';
import { resourceHook } from './mocks';

/** A hook that gives a new VM its `vm.options`, before the machine is configured. */
export function vmOptionsHook(
  node: NodeTarget,
  options: Record<string, string | number>,
  access: pulumi.Output<ClusterAccess>,
  nodeReadyTimeout: number,
): pulumi.ResourceHook {
  return resourceHook(`${node.name}-has-options`, async () => {
    const { proxmoxEndpoint, proxmoxToken, talosconfig } = await awaitOutput(access);
    const talos = new TalosCli(talosconfig);
    await writeOptions(new ProxmoxWriter(proxmoxEndpoint, proxmoxToken, realClock), node, options, async () => {
      await awaitNewMachine(node, talos, nodeReadyTimeout);
      return (await awaitCaCertificates(talos, node.address, realClock)).machine === 'in maintenance';
    });
  });
}
