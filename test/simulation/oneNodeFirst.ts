import type { Entry } from './engine/model';
import type { Process } from './process';
import type { Vm } from './world/vm';
import type { World } from './world/world';

const LEASE = '/apis/coordination.k8s.io/v1/namespaces/kube-system/leases/prox-ops-rollout';

export function nodeInLease({ api }: World): string | undefined {
  return api.at(LEASE)?.metadata.annotations?.['prox-ops.io/node'] as string | undefined;
}

/**
 * I11: no second node gets a change of its machine before the first one has passed the health gate with it. Call before a
 * process gives the machine new settings. A request that was on its way while the process slept cannot be stopped.
 */
export function checkNewSettings(world: World, process: Process, vm: Vm): void {
  const { settings, truth, machines } = world;
  const isBroken = (one: Vm): boolean => one.broken !== undefined && one.broken !== 'API server';
  // Its new settings may be the cure.
  const isDown = vm.running ? !machines.serves(vm.name) || !world.isApiUp() : vm.wasStoppedWithoutApi === true;
  if (nodeInLease(world) !== vm.name && !isDown && process.wokeAt + 1_000 < world.clock.now())
    truth.violate(`${vm.name} got new settings, although the rollout lease is not held for it`);
  for (const other of settings.changed())
    if (other !== vm && isBroken(other) && !isDown)
      truth.violate(`${vm.name} got new settings, although ${other.name} does not work with them`);
}

/** Call when a command has ended. */
export function checkTakenBack(world: World): void {
  for (const { name, broken } of world.settings.changed())
    if (broken !== undefined && broken !== 'API server' && nodeInLease(world) !== name)
      world.truth.violate(
        `the rollout lease is not held for ${name}, but it keeps settings with which it does not work`,
      );
}

/** Machines whose settings are not those of the state, now or after their next boot. */
export function unrecordedSettings({ settings, machines }: World, entries: Entry[]): string[] {
  return entries.flatMap(({ urn, inputs }) => {
    const [, name = '', kind] = /::(\w+)-(config|vm)$/.exec(urn) ?? [];
    const live = settings.of(machines.of(name));
    if (!live) return [];
    const stored =
      kind === 'vm' ? (inputs['memory'] as { dedicated: number }).dedicated : inputs['machineConfigurationInput'];
    const found = kind === 'vm' ? [live.memory, live.configuredMemory] : [live.active, live.persisted];
    return found.every((one) => one === stored) ? [] : [`the ${kind} of ${name} is not that of the state`];
  });
}
