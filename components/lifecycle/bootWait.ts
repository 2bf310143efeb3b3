import { TalosCli } from '@prox-ops/operations/clients/talos';
import { forgetProof } from '@prox-ops/operations/clients/talosWrites';
import { awaitBoot } from '@prox-ops/operations/node/awaitBoot';
import { refuseUsedInstallDisk } from '@prox-ops/operations/node/installDisk';
import { awaitConfiguredMachine, awaitNewMachine } from '@prox-ops/operations/node/ownMachine';
import type { NodeTarget } from '@prox-ops/operations/runtime/contract/contract';
import type * as pulumi from '@pulumi/pulumi';
import { awaitOutput } from './settingsGuards';
import { resourceHook } from './mocks';

/** The part of `nodeReadyTimeout` in which only the port of a VM is tried, which is quicker than a start of talosctl. */
const SHARE = 0.1;

/**
 * A hook that delays the first machine configuration until the machine has booted, and refuses another machine at its address,
 * whose disk the configuration would erase. The provider would notice the boot up to 10 s late, because it doubles its pauses.
 * @param installDisk of a physical machine. It must have nothing that is not Talos'.
 */
export function ownMachineWait(
  node: NodeTarget,
  talosconfig: pulumi.Output<string>,
  nodeReadyTimeout: number,
  installDisk?: string,
): pulumi.ResourceHook {
  return resourceHook(`${node.name}-is-that-machine`, async () => {
    if (!node.metal) await awaitBoot(node.address, nodeReadyTimeout * SHARE);
    const talos = new TalosCli(await awaitOutput(talosconfig));
    await awaitNewMachine(node, talos, nodeReadyTimeout);
    if (installDisk !== undefined) await refuseUsedInstallDisk(node, installDisk, talos);
  });
}

/** The same before each later configuration, which any other node of the cluster would accept. */
export function ownMachineGuard(node: NodeTarget, talosconfig: pulumi.Output<string>): pulumi.ResourceHook {
  return resourceHook(`${node.name}-is-still-that-machine`, async () => {
    const talos = new TalosCli(await awaitOutput(talosconfig));
    // The provider may just have restarted its VM.
    forgetProof(talos, node);
    await awaitConfiguredMachine(node, talos);
  });
}
