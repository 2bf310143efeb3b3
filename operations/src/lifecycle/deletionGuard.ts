import { isDeepStrictEqual } from 'node:util';
import { ProxmoxWriter } from '../clients/proxmox/writer.js';
import { connect } from '../clients/session.js';
import { TalosCli } from '../clients/talos.js';
import type { Api } from '../dataDisk/holder.js';
import { saveDisks } from '../dataDisk/ownedDisk.js';
import { furtherDisks, type Witnesses } from '../deletion/check.js';
import type { DoomedVm } from '../deletion/doomed.js';
import { requireDeletable } from '../deletion/refusal.js';
import { realClock } from '../runtime/time/clock.js';
import { type Consent, NO_CONSENT } from '../runtime/contract/consent.js';
import type { ClusterAccess } from '../runtime/contract/contract.js';
import { type Processes, realProcesses } from '../runtime/processes/processes.js';
import { type Environment, runContext } from '../runtime/contract/runContext.js';
import { isTornDown } from '../runtime/contract/teardown.js';
import { permissionIn, requirePermission } from '../step/permitted.js';
import { realReport } from '../step/step.js';
import { findInCluster } from '../vm/inCluster.js';
import { type Provider, storingAccessOnce, withoutTrace } from './providers.js';
import { MEMORY_OF_PROCESS, type UpdateMemory } from './updateMemory.js';

/** Inputs of the resource that guards a VM or template. */
export interface GuardInputs {
  /** Output of the VM resource: its id. When it changes, the VM is replaced, and its guard with it. */
  vm: string;
  guarded: Omit<DoomedVm, 'vmId'>;
  access: ClusterAccess;
}

export interface GuardDeps {
  env: Environment;
  processes: Pick<Processes, 'endWithEngine' | 'engineDestroys'>;
  witnesses: (access: ClusterAccess) => Witnesses & { api: Api };
}

function realWitnesses(access: ClusterAccess): Witnesses & { api: Api } {
  const { proxmoxEndpoint, proxmoxToken, talosconfig, controlPlanes, owner } = access;
  // Only a VM whose creation was interrupted needs the lease, and it has no guard.
  const cluster = { connect: () => connect(access, realClock, { patient: false }), controlPlanes, leaseNamespace: '' };
  return {
    api: new ProxmoxWriter(proxmoxEndpoint, proxmoxToken, realClock),
    talos: new TalosCli(talosconfig),
    askCluster: (vm, isConfigured) => findInCluster(cluster, vm, isConfigured),
    owner,
  };
}

/**
 * The provider of VMs deletes whatever has the id. This resource depends on its VM, so the engine deletes it right before the
 * VM, and its delete is the deletion check, after which the VM owns only its system and scratch disks. States store the path
 * of this file and the name of this function.
 */
export function deletionGuardProvider(
  { env, processes, witnesses }: GuardDeps = { env: process.env, processes: realProcesses, witnesses: realWitnesses },
  memory: UpdateMemory = MEMORY_OF_PROCESS,
): Provider<GuardInputs> {
  const consentTo = ({ vm, guarded, access }: GuardInputs): Consent => {
    const { givenUp } = runContext(env).update ?? {};
    if (givenUp) return givenUp[vm] ?? NO_CONSENT;
    // The user of a direct `pulumi up` has confirmed no loss. The leave steps have shown that there is none.
    const isConfirmed = isTornDown(access.clusterName, env, processes) || memory.pastLastCheck.has(guarded.node?.name);
    return isConfirmed ? { holds: 'data' } : NO_CONSENT;
  };
  return storingAccessOnce(env, {
    create: (inputs) => {
      processes.endWithEngine();
      return Promise.resolve({ id: inputs.vm, outs: inputs });
    },
    diff: (_id, olds, news) => {
      processes.endWithEngine();
      if (olds.vm !== news.vm) return Promise.resolve({ changes: true, replaces: ['vm'], deleteBeforeReplace: true });
      const keys = ['guarded', 'access', '__provider'] as (keyof GuardInputs)[];
      return Promise.resolve({ changes: keys.some((key) => !isDeepStrictEqual(olds[key], news[key])) });
    },
    update: (_id, _olds, news) => Promise.resolve({ outs: news }),
    delete: (_id, inputs) =>
      withoutTrace(async () => {
        const { vm, guarded, access } = inputs;
        if (guarded.node) requirePermission(guarded.node.name, 'delete', permissionIn(env, guarded.node.name));
        const [doomed, asked] = [{ ...guarded, vmId: Number(vm) }, witnesses(access)];
        const live = await requireDeletable(doomed, asked, consentTo(inputs));
        if (!live || !guarded.node) return;
        // The leave steps know only the data disks of the stack file, and a node that has not joined has no such steps.
        const keys = furtherDisks(doomed, live.config).map(({ key }) => key);
        const { clusterName: cluster, owner } = access;
        const user = { cluster, owner, node: guarded.node.name, vmId: doomed.vmId, host: live.row.node };
        await saveDisks(asked.api, user, keys, (text, kind) => realReport({ node: user.node, text, kind }));
      }, env),
  });
}
