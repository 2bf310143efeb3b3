import { ProxmoxClient } from '@prox-ops/operations/clients/proxmox/client';
import { TalosCli } from '@prox-ops/operations/clients/talos';
import { realClock } from '@prox-ops/operations/runtime/time/clock';
import { OWN_RUN, realDeps } from '@prox-ops/operations/step/step';
import { isHeld } from '@prox-ops/operations/preflight/rules/cluster/lease';
import type { RolloutLease } from '@prox-ops/operations/lease/leaseRecord';
import { portsOr } from '../../stack/ports';
import { configWithoutCli, entriesWithoutCli, stateWithoutCli } from '../state/directRead';
import { lockOwnerState } from '../locks/owner';
import { lockStore } from '../locks/store';
import type * as Programs from '../pulumi/programs';
import { requireCurrentLayout, writeState } from '../state/stateFile';
import { provideTalosctl } from './talosctl';
import { KubernetesClient } from '@prox-ops/operations/clients/kubernetes';

/** What Pulumi keeps on this machine and in its backend. */
export const backendPorts = portsOr({
  stateWithoutCli,
  entriesWithoutCli,
  configWithoutCli,
  requireCurrentLayout,
  writeState,
  lockStore,
  ownership: lockOwnerState,
  installPlugins: (project: string): Promise<void> =>
    // eslint-disable-next-line @typescript-eslint/no-require-imports -- it loads Pulumi's SDK, which `status` does not need
    (require('../pulumi/programs') as typeof Programs).installPlugins(project),
});
export type BackendPorts = ReturnType<typeof backendPorts>;

/** For credentials that belong to no stack yet. With a stack, use `clusterPorts`. */
export const realClients = {
  /** @param timeout of a request, in milliseconds. */
  proxmox: (endpoint: string, token: string, timeout?: number): ProxmoxClient =>
    new ProxmoxClient(endpoint, token, timeout),
  talos: (talosconfig: string): TalosCli => new TalosCli(talosconfig),
  /** @param retryFor how long a request is repeated while the API does not respond, in milliseconds. */
  kubernetes: (kubeconfig: string, retryFor?: number): KubernetesClient =>
    new KubernetesClient(kubeconfig, realClock, retryFor),
};

/** The clock and the clients of a run. */
export const clusterPorts = portsOr({
  clock: realClock,
  /** For lifecycle steps that the driver runs itself. */
  deps: { ...realDeps, ...OWN_RUN },
  ...realClients,
  provideTalosctl: (): Promise<void> => provideTalosctl(),
});
export type ClusterPorts = ReturnType<typeof clusterPorts>;

/** Whether the holder of the rollout lease is at work, as far as this machine can know. */
export function isActive(stack: object, lease: RolloutLease | undefined): boolean {
  const { clock, deps } = clusterPorts(stack);
  return isHeld(lease, clock.now(), (holder) => deps.processes.gone(holder));
}
