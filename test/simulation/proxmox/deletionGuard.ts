import { isDeepStrictEqual } from 'node:util';
import { deletionGuardProvider, type GuardDeps, type GuardInputs } from '@prox-ops/operations/lifecycle/deletionGuard';
import type { ClusterAccess } from '@prox-ops/operations/runtime/contract/contract';
import { findInCluster } from '@prox-ops/operations/vm/inCluster';
import type { Goal, Provider } from '../engine/model';
import type { Process } from '../process';
import { product } from '../product';
import { stepPortsOf } from '../world/stepPorts';
import type { World } from '../world/world';

const { GUARD_TYPE, guardOf } = product('build/driver/engine/state/state');

export function witnessesOf(
  world: World,
  process: Process,
  { owner, controlPlanes }: ClusterAccess,
): ReturnType<GuardDeps['witnesses']> {
  const { session } = stepPortsOf(world, process);
  const cluster = { connect: () => Promise.resolve(session), controlPlanes, leaseNamespace: '' };
  return {
    api: session.proxmox.writer,
    talos: session.talos,
    askCluster: (vm, isConfigured) => findInCluster(cluster, vm, isConfigured),
    owner,
  };
}

/** Its delete is that of the real provider. */
export function guardProvider(world: World, process: Process): Provider {
  return {
    diff: (olds, news) => {
      if (olds['vm'] !== news['vm']) return 'replace';
      return isDeepStrictEqual(olds['guarded'], news['guarded']) ? 'same' : 'update';
    },
    create: (inputs) => Promise.resolve({ id: String(inputs['vm']) }),
    delete: (outputs) =>
      deletionGuardProvider(
        {
          env: process.env,
          processes: stepPortsOf(world, process).deps.processes,
          witnesses: (access) => witnessesOf(world, process, access),
        },
        process.memory,
      ).delete('', outputs as unknown as GuardInputs),
  };
}

/** As components/lifecycle/deletionGuard.ts. */
export function guardGoal({ urn, parent }: Goal, inputs: Omit<GuardInputs, 'vm'>, provider: Provider): Goal {
  return {
    ...{ urn: guardOf(urn), type: GUARD_TYPE, ...(parent !== undefined && { parent }) },
    ...{ inputs, ids: { vm: urn }, dependencies: [urn], provider },
  };
}
