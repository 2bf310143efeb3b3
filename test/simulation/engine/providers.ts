import { TalosError } from '@prox-ops/operations/clients/talos';
import { awaitConfiguredMachine, awaitNewMachine } from '@prox-ops/operations/node/ownMachine';
import type { Clock } from '@prox-ops/operations/runtime/contract/contract';
import { prepareForEngine } from '@prox-ops/operations/runtime/findings/throughEngine';
import { type HarmfulStep, permissionIn, requirePermission } from '@prox-ops/operations/step/permitted';
import type { NodePlan } from '../../../config/plan';
import { checkNewSettings } from '../oneNodeFirst';
import { checkKubelet } from '../versionSkew';
import type { Process } from '../process';
import { product } from '../product';
import { sessionOf } from '../world/clients';
import type { Vm } from '../world/vm';
import { volumeOf, type World } from '../world/world';
import { HalfMade, type Provider } from './model';
import { differingPaths, keeping, touches } from './vmDiff';

const { ignoredPaths, replacingPaths } = product('build/components/nodeVm');
const { targetOf } = product('build/config/plan');

/** Milliseconds. */
const CLONES = 3_000;
const LOOKS_EVERY = 2_000;
const CONFIGURED_WITHIN = 600_000;

/** Properties for which the provider itself replaces the VM. */
const REPLACING = ['clone', 'vmId'];
/** Those that the simulation changes, and that need a restart. */
const HARDWARE = ['memory', 'cpu'];
/** The provider adds them to the inputs of every VM. */
const DEFAULTS = { __defaults: [], watchdog: { action: 'none', enabled: false, model: 'i6300esb' } };

type Properties = Record<string, unknown>;

interface VmInputs {
  vmId: number;
  name: string;
  nodeName: string;
  smbios: { uuid: string };
  clone: { vmId: number };
  memory: { dedicated: number };
}

/** The VM as the provider reads it, with all changes by hand. Proxmox does not know of what it is a clone. */
export function readVm({ settings }: World, vm: Vm, known: Properties): Properties {
  const dedicated = settings.of(vm)?.configuredMemory;
  const memory = dedicated !== undefined && { memory: { ...(known['memory'] as object), dedicated } };
  return { ...known, ...memory, ...vm.inputs, clone: known['clone'], nodeName: vm.host };
}

/** The Proxmox provider: clones the template, configures the VM and starts it. It deletes whatever has the id. */
export function vmProvider(world: World, process: Process, node: NodePlan, forced: boolean): Provider {
  const { machines, clock } = world;
  const ask = <T>(request: string, act: () => T): Promise<T> =>
    process.ask('proxmox', request, true, act, (why) => new Error(`Proxmox: ${why}`));
  // At an ignored path, the engine keeps the old input, and then the bridge keeps the old output.
  const planned = (outputs: Properties, news: Properties): Properties => keeping(ignoredPaths(node), outputs, news);
  const paths = (outputs: Properties, news: Properties): string[] => differingPaths(outputs, planned(outputs, news));
  return {
    check: (given, olds) => {
      const [news, ignored] = [{ ...DEFAULTS, ...given }, ignoredPaths(node)];
      return olds && ignored.includes('*') ? olds : keeping(ignored, olds ?? news, news);
    },
    paths,
    diff: (_olds, news, outputs) => {
      // A preview has no separate engine.
      const isWrong = world.wrongDiffs.has(node.name) && process.engine !== undefined;
      const differing = paths(outputs, news);
      if (forced || isWrong || touches(differing, [...REPLACING, ...replacingPaths(node)])) return 'replace';
      return differing.length > 0 ? 'update' : 'same';
    },
    create: async (inputs) => {
      const { vmId, name, nodeName: host, smbios, clone } = inputs as unknown as VmInputs;
      const vm = await ask(`clone VM ${vmId}`, () => {
        // The guard that runs before each creation.
        const holder = machines.vms.get(vmId);
        if (holder) throw new Error(`${name} cannot get the VM id ${vmId}, because ${holder.name} has it.`);
        const template = machines.vms.get(clone.vmId);
        if (!template) throw new Error(`unable to find configuration file for VM ${clone.vmId}`);
        const made = machines.clone({ vmId, name, host, address: node.address, release: template.release });
        if (world.keepsDisks && node.hardware.dataDisk !== undefined)
          made.disks = { scsi1: world.showsOptions ? world.addHolder(node) : volumeOf(vmId) };
        if (world.showsOptions) made.inputs = inputs;
        made.lock = 'clone';
        clock.after(CLONES, () => delete made.lock);
        return made;
      });
      await clock.delay(CLONES);
      try {
        await ask(`configure VM ${vmId}`, () => void (vm.uuid = smbios.uuid));
        await ask(`start VM ${vmId}`, () => machines.start(vm));
      } catch (error) {
        throw new HalfMade(String(vmId), error instanceof Error ? error.message : String(error));
      }
      return { id: String(vmId) };
    },
    update: async (news, olds, oldInputs) => {
      if (touches(differingPaths(oldInputs, news), HARDWARE)) refuseUnplanned(process, node.name, 'stop');
      const inputs = planned(olds, news);
      const { vmId, nodeName, smbios } = inputs as unknown as VmInputs;
      return ask(`update VM ${vmId}`, () => {
        const vm = machines.vms.get(vmId);
        if (!vm) throw new Error(`unable to find VM ${vmId}`);
        // The guard that runs before each update.
        if (vm.uuid !== smbios.uuid) throw new Error(`VM ${vmId} was left half made by an earlier update`);
        if (world.showsOptions && olds['nodeName'] !== vm.host)
          throw new Error(`unable to find VM ${vmId} on its host`);
        vm.host = nodeName;
        // The provider sends only what differs from the state.
        const keys = Object.keys({ ...olds, ...inputs }).filter((key) => touches(paths(olds, news), [key]));
        const sent = Object.fromEntries(keys.map((key) => [key, inputs[key]]));
        configureVm(world, process, vm, sent);
        return readVm(world, vm, { ...inputs, ...sent });
      });
    },
    delete: async (outputs) => {
      const { vmId, name, smbios, nodeName } = outputs as unknown as VmInputs;
      await ask(`delete VM ${vmId}`, () => {
        if (world.showsOptions && machines.vms.get(vmId)?.host !== nodeName)
          throw new Error(`VM ${vmId} is not on ${nodeName}`);
        if (!machines.vms.has(vmId)) throw new Error(`VM ${vmId} does not exist`);
        world.truth.destroy(process, vmId, { name, uuid: smbios.uuid });
      });
    },
  };
}

/** As the hooks of components/lifecycle/settingsGuards.ts. */
export function refuseUnplanned({ env }: Process, node: string, harm: HarmfulStep): void {
  try {
    requirePermission(node, harm, permissionIn(env, node));
  } catch (error) {
    prepareForEngine(error);
    throw error;
  }
}

function configureVm(world: World, process: Process, vm: Vm, sent: Properties): void {
  const { memory } = sent as Partial<VmInputs>;
  const settings = world.settings.of(vm);
  const live = readVm(world, vm, {});
  if (HARDWARE.some((key) => key in sent && differingPaths(live[key], sent[key]).length > 0))
    world.truth.noteAct(process, vm, 'reconfigured');
  if (vm.inputs) vm.inputs = { ...vm.inputs, ...sent };
  if (!settings) return world.machines.start(vm);
  if (!memory) return;
  if (world.settings.isNews(vm, { memory: memory.dedicated })) checkNewSettings(world, process, vm);
  settings.configuredMemory = memory.dedicated;
}

/** The Talos provider: waits for the machine's maintenance mode, and sends the configuration. */
export function configurationProvider(
  world: World,
  process: Process,
  node: NodePlan,
  guard: () => Promise<void>,
): Provider {
  const { name, role, satellite, address, release, inPlace, kubelet = release.kubernetes } = node;
  const { machines, clock } = world;
  const hookClock: Clock = {
    now: () => clock.now(),
    elapsed: () => clock.now(),
    delay: (...wait) => clock.delay(...wait),
  };
  const apiServer = inPlace?.controlPlane ?? release.kubernetes;
  const apply = (vm: Vm | undefined, hasIt: boolean): boolean => {
    const isNewKubelet = vm?.stage === 'maintenance' || vm?.release.kubernetes !== kubelet;
    const isOther = vm?.release.kubernetes !== kubelet || (vm.apiServer ?? apiServer) !== apiServer;
    if (vm?.stage === 'running' && isOther && !hasIt) world.truth.noteAct(process, vm, 'reconfigured');
    if (vm?.stage === 'maintenance' && world.showsOptions && role === 'controlplane') vm.apiServer = apiServer;
    if (vm?.stage === 'maintenance') machines.configure(vm, { name, role, satellite });
    else if (vm?.stage !== 'running') return false;
    else machines.reconfigure(vm, { name, role, satellite });
    if (role === 'worker' && isNewKubelet) checkKubelet(world, name, kubelet);
    machines.setKubernetes(vm, apiServer, kubelet);
    return true;
  };
  /** @param hasIt the driver has applied this very text, which changes no version in this model. */
  const ask = (hasIt = false): Promise<boolean> =>
    process.ask(
      'talos',
      `talosctl apply-config ${name}`,
      true,
      () => apply(machines.at(address), hasIt),
      (why) => new TalosError('unreachable', why),
    );
  return {
    diff: (olds, news) => {
      if (olds['vm'] !== news['vm']) return 'replace';
      if (news['kept'] !== undefined) return 'same';
      const differs = ['kubernetes', 'kubelet', 'satellite', 'machineConfigurationInput'].some(
        (key) => olds[key] !== news[key],
      );
      return differs ? 'update' : 'same';
    },
    update: async ({ machineConfigurationInput: text }, olds) => {
      await awaitConfiguredMachine(targetOf(node), sessionOf(world, process).talos, hookClock);
      if (text !== olds['machineConfigurationInput']) refuseUnplanned(process, name, 'configure');
      if (typeof text === 'string') {
        await guard();
        await sessionOf(world, process).talos.applyConfiguration(address, text, 'no-reboot');
        if (!world.showsOptions) return;
      }
      const hasIt = typeof text === 'string' && text === olds['machineConfigurationInput'];
      if (!(await ask(hasIt))) throw new Error(`${name}: the Talos API does not answer`);
    },
    create: async ({ machineConfigurationInput: text }) => {
      await awaitNewMachine(targetOf(node), sessionOf(world, process).talos, CONFIGURED_WITHIN / 1000, hookClock);
      const end = clock.now() + CONFIGURED_WITHIN;
      for (;;) {
        if (await ask()) {
          const vm = machines.at(address);
          if (vm?.inputs) world.settings.add(vm, String(text), (vm.inputs['memory'] as VmInputs['memory']).dedicated);
          return { id: 'machine_configuration_apply' };
        }
        if (clock.now() > end) throw new Error(`${name}: the Talos API does not answer`);
        await clock.delay(LOOKS_EVERY);
      }
    },
    delete: () => Promise.resolve(),
  };
}
