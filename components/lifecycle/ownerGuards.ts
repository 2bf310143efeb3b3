import { marksIn } from '@prox-ops/operations/clients/proxmox/mark';
import { ProxmoxWriter } from '@prox-ops/operations/clients/proxmox/writer';
import { TalosCli } from '@prox-ops/operations/clients/talos';
import {
  authoritiesIn,
  otherAuthorities,
  otherAuthoritiesText,
  USE_CURRENT_SECRETS,
} from '@prox-ops/operations/cluster/authorities';
import type { DoomedVm } from '@prox-ops/operations/deletion/doomed';
import { refuseForeignUpdate } from '@prox-ops/operations/deletion/proof';
import { realClock } from '@prox-ops/operations/runtime/clock';
import type { ClusterAccess } from '@prox-ops/operations/runtime/contract';
import * as pulumi from '@pulumi/pulumi';
import { textIn, valueOf } from './settingsGuards';

/** Hooks that keep an update from changing what belongs to another cluster, also in a direct `pulumi up`. */
export interface OwnerGuards {
  /** Before a VM or template is changed in place. The provider would write our mark on whatever has the id. */
  beforeVm: pulumi.ResourceHook;
  /** Before a machine gets a configuration. */
  beforeConfiguration: pulumi.ResourceHook;
}

/** @param nodes the VMs of the nodes, as the stack file describes them. */
export function ownerGuards(access: pulumi.Output<ClusterAccess>, nodes: DoomedVm[]): OwnerGuards {
  const beforeVm = new pulumi.ResourceHook('vm-is-ours', async ({ oldInputs = {}, newInputs = {} }) => {
    const { proxmoxEndpoint, proxmoxToken, talosconfig, owner } = await valueOf(access);
    const api = new ProxmoxWriter(proxmoxEndpoint, proxmoxToken, realClock);
    const [before = [], after = []] = [oldInputs, newInputs].map(({ tags }) => tags as string[] | undefined);
    const update = {
      vmId: Number(oldInputs['vmId']),
      name: String(oldInputs['name']),
      writesMark: marksIn(after).length > 0 && before.join() !== after.join(),
    };
    await refuseForeignUpdate(update, nodes, { api, owner, talos: new TalosCli(talosconfig) });
  });
  // Each control plane is asked once in an update.
  const asked = new Map<string, Promise<string[]>>();
  const beforeConfiguration = new pulumi.ResourceHook('authorities-are-ours', async ({ oldInputs, newInputs }) => {
    const [{ talosconfig, controlPlanes }, configuration] = await Promise.all([valueOf(access), textIn(newInputs)]);
    // A new machine has no authorities yet, but the cluster that it would join.
    const addresses = oldInputs?.['node'] === newInputs?.['node'] ? [String(newInputs?.['node'])] : controlPlanes;
    const refusals = addresses.map(async (address) => {
      const asking =
        asked.get(address) ?? otherAuthorities(new TalosCli(talosconfig), address, authoritiesIn(configuration));
      asked.set(address, asking);
      const others = await asking;
      if (others.length > 0)
        throw new Error(`${otherAuthoritiesText(`The machine at ${address}`, others)}\nNext: ${USE_CURRENT_SECRETS}`);
    });
    await Promise.all(refusals);
  });
  return { beforeVm, beforeConfiguration };
}
