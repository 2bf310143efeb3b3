import { isOwnershipTag, ownerHash } from '@prox-ops/operations/clients/proxmox/ownershipTag';
import type { CaCertificates } from '@prox-ops/operations/cluster/caCertificates';
import type { RunContext } from '@prox-ops/operations/runtime/contract/runContext';
import { valueAt } from '../../../config/reading/values';
import { plain, type StateEntry } from './deployment';
import { type StackState, VM_TYPE } from './state';
import { SECRETS_TYPE } from './stateEntries';

type State = Pick<StackState, 'resources'>;
interface Entries {
  resources: () => object[];
}

function secretIn(state: Entries, ...path: string[]): string | undefined {
  const entry = (state.resources() as StateEntry[]).find((one) => one.type === SECRETS_TYPE && one['delete'] !== true);
  const value = valueAt(plain(entry?.outputs?.['machineSecrets']), path);
  return typeof value === 'string' ? value : undefined;
}

/** See `ownerHash`. Undefined while the state has no Talos secrets. */
export function ownerIn(state: Entries): string | undefined {
  const id = secretIn(state, 'cluster', 'id');
  return id === undefined ? undefined : ownerHash(id);
}

export function ownCaCertificates(state: State): CaCertificates {
  const certificate = (name: string): string | undefined => secretIn(state, 'certs', name, 'cert');
  return {
    Talos: certificate('os'),
    Kubernetes: certificate('k8s'),
    etcd: certificate('etcd'),
    'the API aggregator': certificate('k8sAggregator'),
  };
}

/** Whether the state has an ownership tag among the tags of this VM. */
export function hasOwnershipTag({ inputs, outputs }: Pick<StateEntry, 'inputs' | 'outputs'>): boolean {
  return [inputs?.['tags'], outputs?.['tags']].flat().some(isOwnershipTag);
}

/** Keeps the provider from tagging VMs that have given no proof. */
export function untaggedVmsIn(state: State): Pick<RunContext, 'found'> {
  const vms = state
    .resources()
    .filter((one) => one.type === VM_TYPE && !one.pendingReplacement && !hasOwnershipTag(one));
  return vms.length > 0 && ownerIn(state) !== undefined
    ? { found: { unmarked: vms.map(({ inputs }) => Number(inputs.vmId)) } }
    : {};
}
