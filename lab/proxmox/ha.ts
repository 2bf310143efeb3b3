import type { Site } from './site.js';
import type { Vm } from './vm/model.js';

/**
 * Proxmox does not start or stop an HA resource itself: its task only queues an order. The HA manager takes that some
 * seconds later, and the VM's host acts on it later still.
 * @param act starts the task that starts or stops the VM. @returns the id of the task that the caller gets.
 */
export function throughHa(site: Site, vm: Vm, state: 'started' | 'stopped', user: string, act: () => string): string {
  const resource = site.memberships.ha.find(({ sid }) => sid === `vm:${vm.vmid}`);
  if (!resource || resource.state === 'ignored') return act();
  const { clock, durations, signal } = site.world;
  const takeOrder = async (): Promise<void> => {
    await clock.delay(durations.shutdown, signal);
    resource.state = state;
    if (state === 'stopped') site.memberships.stopping.add(resource.sid);
    await clock.delay(durations.shutdown, signal);
    site.memberships.stopping.delete(resource.sid);
    if (site.vms.has(vm) && (vm.power === undefined) === (state === 'started')) act();
  };
  const type = state === 'started' ? 'hastart' : 'hastop';
  // The delay fails only when the lab stops.
  return site.tasks.fork(
    { node: vm.host, type, id: String(vm.vmid), user },
    () => void takeOrder().catch(() => undefined),
  );
}
