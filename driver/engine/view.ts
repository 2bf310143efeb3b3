import type { TalosCli } from '@prox-ops/operations/clients/talos';
import { withStrangersApart } from '@prox-ops/operations/deletion/nodeVm';
import { ownerIn } from './state/owner';
import { ClusterView } from '@prox-ops/operations/cluster/view';
import type { BootReader } from '@prox-ops/operations/node/nextBoot';
import type { ClusterAccess } from '@prox-ops/operations/runtime/contract/contract';
import type { StackConfig } from '../../config/schema';
import { remembered } from '../run/remembered';
import { type Reading, stackConfig } from '../stack/stackFile';
import { clusterAccess } from './access/access';
import { talosIn } from './access/clients';
import { clusterPorts } from './access/ports';
import type { ReadableStack } from './state/directRead';
import { readState, type StackState, stateRevision } from './state/state';

export interface StackAndState {
  config: StackConfig;
  state: StackState;
}

type MachineReader = BootReader & Pick<TalosCli, 'extensions' | 'machineConfigurations'>;

/**
 * A stack, as one pass sees it: the stack file, the state, and the running cluster. Each is read when it is first asked for. Do
 * not change what it returns.
 *
 * An update, a repair and a wait for the stack's lock end the pass, so the view then forgets everything. It cannot notice what
 * another run does: after a confirmation prompt or any other wait, open a new one.
 */
export class StackView<S extends ReadableStack = ReadableStack> {
  private readonly facts = new Map<string, Promise<unknown>>();
  private revision = 0;

  constructor(readonly stack: S) {}

  /** See `stackConfig`. */
  config({ runsSops = false }: Reading = { runsSops: true }): Promise<StackConfig> {
    return this.once(runsSops ? 'config' : 'config without sops', () => stackConfig(this.stack, { runsSops }));
  }

  /** @throws CommandError if it cannot be read. */
  state(): Promise<StackState> {
    return this.once('state', () => readState(this.stack));
  }

  /** @param reading see `stackConfig`. */
  async configAndState(reading?: Reading): Promise<StackAndState> {
    const [config, state] = await Promise.all([this.config(reading), this.state()]);
    return { config, state };
  }

  /** Never print it. It needs no key of sops. @throws CommandError without the cluster's credentials. */
  access(): Promise<ClusterAccess> {
    return this.once('access', async () => clusterAccess(this.stack, await this.config({ runsSops: false })));
  }

  /** Proxmox, Talos, Kubernetes and the storage. @throws CommandError without the cluster's credentials. */
  cluster(): Promise<ClusterView> {
    return this.once('cluster', async () => {
      const [state, access] = [await this.state(), await this.access()];
      // A control plane that was removed from the stack file is still an etcd member until a rollout removes it.
      const controlPlanes = [...new Set([...access.controlPlanes, ...state.controlPlanes()])];
      const { deps, clock } = clusterPorts(this.stack);
      const session = await deps.connect({ ...access, controlPlanes }, clock);
      return new ClusterView(session, controlPlanes, (site) =>
        withStrangersApart(session.proxmox, site, state.builtNodes(), ownerIn(state)),
      );
    });
  }

  /** A Talos client that asks each machine once for its configurations. */
  async machines(): Promise<MachineReader> {
    const talos = talosIn(this.stack, await this.state());
    const machineConfigurations: MachineReader['machineConfigurations'] = (address) =>
      this.once(`configurations of ${address}`, () => talos.machineConfigurations(address));
    return {
      machineConfigurations,
      machineConfiguration: async (address, which) => {
        const { active, stored = active } = await machineConfigurations(address);
        return which === 'stored' ? stored : active;
      },
      extensions: (address) => talos.extensions(address),
      volumes: (address) => talos.volumes(address),
      version: (address) => talos.version(address),
    };
  }

  /** A failure is not kept, because a plan asks a machine twice before it calls it unreachable. */
  private once<T>(fact: string, read: () => Promise<T>): Promise<T> {
    const revision = stateRevision(this.stack);
    if (revision !== this.revision) this.facts.clear();
    this.revision = revision;
    return remembered(this.facts as Map<string, Promise<T>>, fact, read);
  }
}
