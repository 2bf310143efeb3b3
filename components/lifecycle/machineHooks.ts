import { TalosCli } from '@prox-ops/operations/clients/talos';
import { forgetProof } from '@prox-ops/operations/clients/talosWrites';
import { awaitBoot } from '@prox-ops/operations/node/awaitBoot';
import { refuseUsedInstallDisk } from '@prox-ops/operations/node/installDisk';
import { awaitConfiguredMachine, awaitNewMachine } from '@prox-ops/operations/node/ownMachine';
import type { NodeTarget, ClusterAccess } from '@prox-ops/operations/runtime/contract/contract';
import type * as pulumi from '@pulumi/pulumi';
import { ProxmoxWriter } from '@prox-ops/operations/clients/proxmox/writer';
import { realClock } from '@prox-ops/operations/runtime/time/clock';
import type { VmAwaitingDisk } from '@prox-ops/operations/vm/diskCopy';
import { giveOwnSystemDisk } from '@prox-ops/operations/vm/ownSystemDisk';
import type { ProxmoxAccess } from '@prox-ops/operations/vm/vmGuard';
import { awaitCaCertificates } from '@prox-ops/operations/cluster/caCertificates';
import { writeOptions } from '@prox-ops/operations/vmOptions/writeOptions';
import type { NewFirewall } from '@prox-ops/operations/vm/newFirewall';
import { awaitOutput, resourceHook, writerOf } from './hooks';

/* Hooks that run before a machine gets a configuration. They complete a new VM, and check that it is the right machine. */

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

/** A hook that gives a new VM the system disk that was copied for it, and starts it, before the machine is configured. */
export function systemDiskHook(vm: VmAwaitingDisk, access: pulumi.Output<ProxmoxAccess>): pulumi.ResourceHook {
  return resourceHook(`${vm.name}-has-system-disk`, async () =>
    giveOwnSystemDisk(writerOf(await awaitOutput(access)), vm),
  );
}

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

export type FirewallHooks = Record<'beforeVm' | 'beforeConfiguration', pulumi.ResourceHook[]>;

/** Hooks that give a new VM the firewall of its predecessor, before the machine is configured. */
export function firewallHooks(
  node: Parameters<typeof NewFirewall.fromLease>[0],
  access: pulumi.Output<ClusterAccess>,
  leaseNamespace: string,
): FirewallHooks {
  let opened: Promise<NewFirewall> | undefined;
  const open = async (): Promise<NewFirewall> => {
    // eslint-disable-next-line @typescript-eslint/no-require-imports -- loaded only when a hook has work
    const operations = require('@prox-ops/operations/vm/newFirewall') as { NewFirewall: typeof NewFirewall };
    return operations.NewFirewall.fromLease(node, await awaitOutput(access), leaseNamespace);
  };
  const hook = (name: string, act: 'begin' | 'finish'): pulumi.ResourceHook[] => [
    resourceHook(`${node.name}-${name}`, async () => (await (opened ??= open()))[act]()),
  ];
  return { beforeVm: hook('gets-firewall', 'begin'), beforeConfiguration: hook('has-firewall', 'finish') };
}
