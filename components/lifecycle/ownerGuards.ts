import { ownershipTagsIn } from '@prox-ops/operations/clients/proxmox/ownershipTag';
import { ProxmoxWriter } from '@prox-ops/operations/clients/proxmox/writer';
import { TalosCli } from '@prox-ops/operations/clients/talos';
import {
  type AuthenticatedAnswer,
  type CaCertificates,
  caCertificatesIn,
  awaitCaCertificates,
  differingCas,
  differingCasText,
  readCaCertificates,
  takingNewSecrets,
} from '@prox-ops/operations/cluster/caCertificates';
import type { DoomedVm } from '@prox-ops/operations/deletion/doomed';
import { refuseForeignUpdate } from '@prox-ops/operations/deletion/proof';
import { realClock } from '@prox-ops/operations/runtime/time/clock';
import type { ClusterAccess } from '@prox-ops/operations/runtime/contract/contract';
import { refusalsAbout } from '@prox-ops/operations/runtime/findings/refusal';
import type * as pulumi from '@pulumi/pulumi';
import { textIn, awaitOutput, resourceHook } from './hooks';

/** Hooks that keep an update from changing what belongs to another cluster, also in a direct `pulumi up`. */
export interface OwnerGuards {
  /** Before a VM or template is changed in place. The provider would write our ownership tag on whatever has the id. */
  beforeVm: pulumi.ResourceHook;
  /** Before a machine gets a configuration. */
  beforeConfiguration: pulumi.ResourceHook;
}

/** @param nodes the VMs of the nodes, as the stack file describes them. */
export function ownerGuards(access: pulumi.Output<ClusterAccess>, nodes: DoomedVm[]): OwnerGuards {
  const beforeVm = resourceHook('vm-is-ours', async ({ oldInputs = {}, newInputs = {} }) => {
    const { proxmoxEndpoint, proxmoxToken, talosconfig, owner } = await awaitOutput(access);
    const api = new ProxmoxWriter(proxmoxEndpoint, proxmoxToken, realClock);
    const [before = [], after = []] = [oldInputs, newInputs].map(({ tags }) => tags as string[] | undefined);
    const update = {
      vmId: Number(oldInputs['vmId']),
      name: String(oldInputs['name']),
      writesOwnershipTag: ownershipTagsIn(after).length > 0 && before.join() !== after.join(),
    };
    await refuseForeignUpdate(update, nodes, { api, owner, talos: new TalosCli(talosconfig) });
  });
  // A control plane that has answered is asked only once in an update.
  const answers = new Map<string, Promise<AuthenticatedAnswer<CaCertificates>>>();
  const askOnce = async (talos: TalosCli, address: string): Promise<AuthenticatedAnswer<CaCertificates>> => {
    const asking = answers.get(address) ?? readCaCertificates(talos, address);
    answers.set(address, asking);
    if ((await asking).machine === 'silent') answers.delete(address);
    return asking;
  };
  const beforeConfiguration = resourceHook('authorities-are-ours', async ({ oldInputs, newInputs }) => {
    const [{ talosconfig, controlPlanes }, configuration] = await Promise.all([awaitOutput(access), textIn(newInputs)]);
    const talos = new TalosCli(talosconfig);
    // A new machine has no CAs yet, but the cluster that it would join.
    const isNew = oldInputs?.['node'] !== newInputs?.['node'];
    const refusals = (isNew ? controlPlanes : [String(newInputs?.['node'])]).map(async (address) => {
      const answer = await (isNew ? askOnce(talos, address) : awaitCaCertificates(talos, address, realClock));
      const others = differingCas(answer, caCertificatesIn(configuration));
      if (others.length > 0)
        throw refusalsAbout('node')('other-authorities', {
          object: address,
          message: differingCasText(`The machine at ${address}`, others),
          remedy: takingNewSecrets(others).text,
        }).spelledOut();
    });
    await Promise.all(refusals);
  });
  return { beforeVm, beforeConfiguration };
}
