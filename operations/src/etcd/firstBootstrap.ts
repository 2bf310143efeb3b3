import { type EtcdState, type EtcdStateReader, readEtcdState } from '../clients/etcdState.js';
import type { Proxmox } from '../clients/proxmox/client.js';
import { type TalosCli, TalosError } from '../clients/talos.js';
import type { Clock, NodeTarget } from '../runtime/contract/contract.js';
import { messageOf } from '../runtime/errors.js';
import { proxOps } from '../runtime/findings/remedy.js';
import { type PollResult, until, type WaitTimeout } from '../runtime/time/waiting.js';
import { ended } from '../runtime/words.js';

/** Milliseconds. */
const LOOK_EVERY = 2_000;

export interface BootstrapClients {
  talos: EtcdStateReader & Pick<TalosCli, 'maintenanceStatus'>;
  proxmox: Pick<Proxmox, 'vm'>;
}

type ControlPlane = Pick<NodeTarget, 'name' | 'address' | 'vmId' | 'metal'>;

/** Asks a control plane whether it has etcd's data. A machine that is not configured, or not created yet, has none. */
export async function etcdOn(node: ControlPlane, { talos, proxmox }: BootstrapClients): Promise<EtcdState> {
  try {
    return await readEtcdState(talos, node.address);
  } catch (error) {
    const isBlank = async (): Promise<boolean> => {
      if (error instanceof TalosError && error.trouble === 'foreign')
        return (await talos.maintenanceStatus(node.address)).stage === 'maintenance';
      if (node.metal) return false;
      const vm = await proxmox.vm(node.vmId);
      return vm === undefined || vm.config?.['lock'] === 'clone';
    };
    const hasData = (await isBlank().catch(() => false)) ? false : undefined;
    return { phase: 'preparing', hasData, reported: messageOf(error) };
  }
}

/**
 * Waits until the first control plane accepts a bootstrap, and all have shown that they have no data. Talos checks only its own
 * disk, so it would start a second cluster. And the provider would repeat a refused request for ten minutes.
 * @param timeout in seconds. @throws Error if etcd must not be bootstrapped.
 */
export function awaitEmptyEtcd(
  { first, controlPlanes }: { first: ControlPlane; controlPlanes: ControlPlane[] },
  machines: BootstrapClients,
  { clock, timeout, report }: { clock: Clock; timeout: number; report: (message: string) => void },
): Promise<void> {
  const look = async (): Promise<PollResult<void>> => {
    const all = await Promise.all(controlPlanes.map(async (node) => ({ ...node, ...(await etcdOn(node, machines)) })));
    const holder = all.find(({ hasData }) => hasData);
    if (holder)
      throw new Error(
        `etcd was not bootstrapped again, because ${holder.name} already has the data of etcd. To continue with that cluster: ${proxOps('up')}`,
      );
    const unknown = all.find(({ hasData }) => hasData === undefined);
    if (unknown) return { waiting: `${unknown.name} has not shown whether it has data`, error: unknown.reported };
    const { phase, reported = '' } = all.find(({ name }) => name === first.name) ?? {};
    const accepts = phase === 'joining' || phase === 'failed' || phase === 'stopped';
    return accepts ? { done: undefined } : { waiting: `${first.name} cannot start it yet (${reported})` };
  };
  const onWaiting = (why: string): void => report(`waiting to bootstrap etcd: ${why}`);
  const onTimeout = ({ waiting }: WaitTimeout): never => {
    throw new Error(`etcd was not bootstrapped within ${timeout} s (rollout.nodeReadyTimeout): ${ended(waiting)}`);
  };
  return until({ clock, timeout: timeout * 1000, every: LOOK_EVERY, look, onWaiting, onTimeout });
}
