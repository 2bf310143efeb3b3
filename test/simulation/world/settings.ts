import { TalosError } from '@prox-ops/operations/clients/talos';
import type { NodePlan } from '../../../config/plan';
import type { StackConfig } from '../../../config/schema';
import type { VirtualClock } from '../clock';
import type { Machines } from './machines';
import { SPARE_SERVER } from './outside';
import type { Vm } from './vm';

/** The parts of a machine configuration that the simulation changes. `machine.env` needs a reboot. */
export function configurationOf(
  { talos, cluster: { timeServers, nameservers } }: StackConfig,
  node: NodePlan,
  installer: string,
): string {
  const { role, release, labels: nodeLabels } = node;
  const image = `ghcr.io/siderolabs/kubelet:${node.kubelet ?? release.kubernetes}`;
  const servers = {
    ...(timeServers.includes(SPARE_SERVER) && { time: { servers: timeServers } }),
    ...(nameservers.includes(SPARE_SERVER) && { network: { nameservers } }),
  };
  const own = {
    type: role,
    kubelet: { image, extraArgs: talos.kubelet.extraArgs },
    nodeLabels,
    install: { image: installer },
    ...servers,
  };
  const patches = [...talos.patches.cluster, ...node.patches].map((patch) => patch['machine'] as object);
  const version = node.inPlace?.controlPlane ?? release.kubernetes;
  const server = role === 'controlplane' ? { apiServer: { image: `registry.k8s.io/kube-apiserver:${version}` } } : {};
  const cluster = talos.patches[role].flatMap((patch) => (patch['cluster'] as object | undefined) ?? []);
  const documents = talos.patches[role].filter(({ kind }) => kind).map((patch) => `---\n${JSON.stringify(patch)}\n`);
  const text = (parts: object[]): string => JSON.stringify(parts.reduce(merged));
  const boot = (talos.contract ?? release.talos) >= 'v1.12' ? { install: { grubUseUKICmdline: true } } : {};
  return `machine: ${text([own, boot, ...patches])}\ncluster: ${text([server, ...cluster])}\n${documents.join('')}`;
}

function merged(base: object, patch: object): object {
  const entries = Object.entries(patch).map(([key, value]: [string, unknown]) => {
    const old = (base as Record<string, object | undefined>)[key];
    return [key, old && typeof value === 'object' && !Array.isArray(value) ? merged(old, value as object) : value];
  });
  return { ...base, ...(Object.fromEntries(entries) as object) };
}

/** Only the next installation reads it. */
function withoutInstaller(configuration: string): string {
  return configuration.replace(/(?<="install":\{"image":")[^"]*/, '');
}

/** All nodes may get labels at once. A machine does not notice that its generated host name becomes a fixed one. */
function withoutLabels(configuration: string): string {
  return withoutInstaller(configuration)
    .replace(/"nodeLabels":\{.*?\}/, '')
    .replace(/\{.*"kind":"HostnameConfig".*\}/, '');
}

interface MachineSettings {
  active: string;
  /** What the next boot gets. */
  persisted: string;
  /** `persisted` was written since the last boot. */
  isWritten?: boolean;
  /** In MiB: of the running machine, and of its VM. */
  memory: number;
  configuredMemory: number;
  /** `active` and `memory` before any change. */
  first: string;
  isNew: boolean;
  /** Its end is due only if this is still the current trial. */
  trial?: object | undefined;
}

/** The machine configurations and the memory of running nodes. New settings may have a defect, which the old ones cure. */
export class Settings {
  private readonly all = new Map<Vm, MachineSettings>();

  constructor(
    private readonly clock: VirtualClock,
    private readonly machines: Machines,
  ) {
    machines.onBoot = (vm) => this.booted(vm);
    machines.outside.configurationOf = (vm) => this.all.get(vm)?.active ?? '';
  }

  add(vm: Vm, configuration: string, memory: number): void {
    const first = `${withoutInstaller(configuration)} ${memory}`;
    this.all.set(vm, {
      active: configuration,
      persisted: configuration,
      memory,
      configuredMemory: memory,
      first,
      isNew: false,
    });
  }

  /** Undefined in a simulation that changes no settings. */
  of(vm: Vm | undefined): MachineSettings | undefined {
    return vm && this.all.get(vm);
  }

  /** Machines that run other settings than at first, or will after their next boot. */
  changed(): Vm[] {
    const hasChanged = ({ isNew, persisted, configuredMemory, first }: MachineSettings) =>
      isNew || `${withoutInstaller(persisted)} ${configuredMemory}` !== first;
    return [...this.all].filter(([, settings]) => hasChanged(settings)).map(([vm]) => vm);
  }

  /** A configuration with this defect takes the machine off the network. */
  isCutOff(vm: Vm): boolean {
    return vm.broken === 'boot' && this.all.has(vm);
  }

  /** Whether this configuration or memory would be new to the machine. Its first ones are not. */
  isNews(vm: Vm, change: { configuration: string } | { memory: number }): boolean {
    const { active, first, configuredMemory } = this.all.get(vm)!;
    if ('memory' in change) return change.memory !== configuredMemory && !first.endsWith(` ${change.memory}`);
    const [next = '', now, original] = [change.configuration, active, first].map(withoutLabels);
    // A patch by hand has its keys in another order than the same patch in the stack file.
    const parts = (text = ''): string =>
      text
        .split(/[,{}\n]/)
        .sort()
        .join();
    return parts(next) !== parts(now) && !original?.startsWith(next);
  }

  /** Whether the machine runs another configuration. */
  differs(vm: Vm, configuration: string): boolean {
    return withoutLabels(configuration) !== withoutLabels(this.all.get(vm)!.active);
  }

  apply(vm: Vm, text: string, mode: string, seconds = 60): void {
    const settings = this.all.get(vm)!;
    const { active } = settings;
    if (mode !== 'try') settings.trial = undefined;
    if (mode !== 'staged' && /\benv"?:/.test(text) !== /\benv"?:/.test(active))
      throw new TalosError('other', "this config change can't be applied in immediate mode");
    if (mode !== 'try') Object.assign(settings, { persisted: text, isWritten: true });
    else {
      const trial = (settings.trial = {});
      this.clock.after(1000 * seconds, () => void (settings.trial === trial && this.activate(vm, active)));
    }
    if (mode !== 'staged') this.activate(vm, text);
  }

  private activate(vm: Vm, text: string): void {
    const settings = this.all.get(vm)!;
    const [, pods] = settings.active.split('\n');
    settings.active = text;
    this.machines.outside.tryAgain(vm);
    const kubelet = /kubelet:(v[\d.]+)/.exec(text)?.[1];
    if (vm.inputs && kubelet && !vm.apiServer) this.machines.setKubernetes(vm, '', kubelet);
    if (vm.stage !== 'running' || !this.noteDefect(vm)) return;
    if (pods !== text.split('\n')[1]) this.machines.controlPlanes.restartApiServer(vm);
    this.machines.restartKubelet(vm);
  }

  private booted(vm: Vm): void {
    const settings = this.all.get(vm);
    if (!settings) return;
    Object.assign(settings, {
      active: settings.persisted,
      memory: settings.configuredMemory,
      trial: undefined,
      isWritten: false,
    });
    this.noteDefect(vm);
  }

  /** @returns whether the machine has got new settings, or its first ones again. */
  private noteDefect(vm: Vm): boolean {
    const settings = this.all.get(vm)!;
    const isNew = `${withoutInstaller(settings.active)} ${settings.memory}` !== settings.first;
    if (isNew === settings.isNew) return false;
    settings.isNew = isNew;
    if (isNew) this.machines.spoil(vm);
    else vm.broken = undefined;
    return true;
  }
}
