import { ProxmoxWriter } from '@prox-ops/operations/clients/proxmox/writer';
import { realClock } from '@prox-ops/operations/runtime/time/clock';
import type { VmAwaitingDisk } from '@prox-ops/operations/vm/diskCopy';
import { giveOwnSystemDisk } from '@prox-ops/operations/vm/ownSystemDisk';
import type { ProxmoxAccess } from '@prox-ops/operations/vm/vmGuard';
import type * as pulumi from '@pulumi/pulumi';
import { awaitOutput } from './settingsGuards';
import { resourceHook } from './mocks';

/** A hook that gives a new VM the system disk that was copied for it, and starts it, before the machine is configured. */
export function systemDiskHook(vm: VmAwaitingDisk, access: pulumi.Output<ProxmoxAccess>): pulumi.ResourceHook {
  return resourceHook(`${vm.name}-has-system-disk`, async () => finishSystemDisk(await awaitOutput(access), vm));
}

export function finishSystemDisk({ endpoint, token }: ProxmoxAccess, vm: VmAwaitingDisk): Promise<void> {
  return giveOwnSystemDisk(new ProxmoxWriter(endpoint, token, realClock), vm);
}
