import { isDeepStrictEqual } from 'node:util';
import { diskHolderName, keyOf } from '@prox-ops/operations/clients/diskSlots';
import * as dataDisks from '@prox-ops/operations/lifecycle/dataDiskProviders';
import { giveOwnSystemDisk } from '@prox-ops/operations/vm/ownSystemDisk';
import type { ClusterPlan, NodePlan } from '../../../config/plan';
import type { StackConfig } from '../../../config/schema';
import { OWNER, PREFIX } from '../engine/backend';
import { type Entry, type Goal, type Provider, UNKNOWN } from '../engine/model';
import { accessOf, NODE_TYPE, VM_TYPE } from '../engine/program';
import { refuseUnplanned } from '../engine/providers';
import { differingPaths, touches } from '../engine/vmDiff';
import { checkNewSettings } from '../oneNodeFirst';
import type { Process } from '../process';
import { product } from '../product';
import type { World } from '../world/world';
import type { Hosts } from './hosts';
import { pluginProvider } from './vmPlugin';
import type { GuardInputs } from '@prox-ops/operations/lifecycle/deletionGuard';
import { nodeInRun, runContext } from '@prox-ops/operations/runtime/contract/runContext';
import { guardGoal, guardProvider } from './deletionGuard';

const { guardedNode, ignoredTags, tagsWithOwnership } = product('build/components/nodeVm');
const { DELETES_ONLY_ITSELF, ignoredPaths, nodeDescription, nodeVmArgs, recordedHardware, replacingPaths } =
  product('build/components/nodeVm');
const { vmNeedsOf, nextVmOf } = product('build/config/machines/vmHardware');
const { placeOf } = product('build/config/nodes/placement');
const { templateScsiHardware } = product('build/config/nodes/vmArguments');
type DataDisk = NodePlan['dataDisks'][number];

const { DATA_DISK_TYPE, DATA_DISK_SIZE_TYPE } = product('build/driver/engine/state/state');

type Inputs = Entry['inputs'];

/** The process of a simulated provider ends automatically. */
const PROCESSES = { endWithEngine: () => undefined };

/** A value in place of Pulumi's `Output`, for the components that only call `apply`. */
function known(value: string): never {
  return { apply: (use: (value: string) => unknown) => (value === UNKNOWN ? UNKNOWN : use(value)) } as never;
}

/** The resources of one preview or update that are in Proxmox, as components/ describes them. */
export class ProxmoxResources {
  /** By node: the volume of its data disk, as far as the program knows it yet. */
  private volumes = new Map<string, string>();
  /** The URNs of the data disks whose provider has found a difference. */
  private readonly changed = new Set<string>();

  constructor(
    private readonly world: World,
    private readonly hosts: Hosts,
    private readonly run: {
      process: Process;
      env: Process['env'];
      replace: string[];
      config: StackConfig;
      plan: ClusterPlan;
    },
  ) {}

  /** An image is downloaded at once. */
  image({ host, release }: ClusterPlan['templates'][number], schematic: string, plain: Goal): Goal {
    const { byHand, site } = this.hosts.cluster;
    const [storage, name] = ['local', `import/${String(plain.inputs['fileName'])}.raw`];
    const create = (): Promise<{ id: string }> =>
      Promise.resolve().then(() => {
        site.hosts.reach(host);
        byHand.putImage(host, storage, name, { schematic, version: release.talos });
        return { id: `${storage}:${name}` };
      });
    return { ...plain, provider: { ...plain.provider, create } };
  }

  /** As components/nodeTemplates.ts. */
  template(template: ClusterPlan['templates'][number], image: Goal, plain: Goal): Goal[] {
    const { config, process, env } = this.run;
    const importFrom = `local:import/${String(image.inputs['fileName'])}.raw`;
    const inputs = {
      ...plain.inputs,
      ...DELETES_ONLY_ITSELF,
      tags: tagsWithOwnership(['prox-ops', 'template'], known(OWNER), template.vmId),
      ...{ started: false, onBoot: false, bootOrders: ['scsi0'] },
      ...{
        machine: 'q35',
        scsiHardware: templateScsiHardware(config, template),
        cdrom: { fileId: 'none', interface: 'ide3' },
      },
      networkDevices: [{ bridge: placeOf(config, template, 'bridge') }],
      disks: [{ interface: 'scsi0', datastoreId: placeOf(config, template, 'storage'), size: 10, importFrom }],
    };
    const replaceOnChanges = ['description', 'disks[0].importFrom', 'disks[0].datastoreId'];
    const ignoreChanges = ['disks[0].speed', ...ignoredTags(template.vmId, runContext(env))];
    const provider = pluginProvider(this.hosts, process, { ignoreChanges, replaceOnChanges });
    // As its hook, but the simulation has no image factory to download from.
    const create: Provider['create'] = async (given) => {
      if (!this.hosts.cluster.site.volumes.find(importFrom, template.host)) await image.provider.create(image.inputs);
      return provider.create(given);
    };
    const goal = { ...plain, inputs, provider: { ...provider, create } };
    return [goal, this.guard(goal, { kind: 'template', name: template.name })];
  }

  private guard(vm: Goal, guarded: GuardInputs['guarded']): Goal {
    const { config, plan, process } = this.run;
    const access = { ...accessOf(config, plan), owner: OWNER };
    return guardGoal(vm, { guarded, access }, guardProvider(this.world, process));
  }

  dataDisks(node: NodePlan, schematic: string): Goal[] {
    return node.dataDisks.map((disk) => this.dataDisk(node, disk, schematic));
  }

  private dataDisk(node: NodePlan, { slot, storage, size }: DataDisk, schematic: string): Goal {
    const { config, env } = this.run;
    const { name, vmId, host } = node;
    const stays = [node.upgraded, node.inPlace, node.kept].some((mark) => mark !== undefined);
    const description = stays ? '' : nodeDescription(config, node, known(schematic));
    const order = { cluster: config.cluster.name, node: name, vmId, host, storage, size, ...(slot > 1 && { slot }) };
    const real = dataDisks.dataDiskProvider(env, PROCESSES, this.run.process.memory);
    const urn = urnOf(DATA_DISK_TYPE, diskHolderName(order));
    const provider: Provider = {
      diff: () => (this.changed.has(urn) ? 'update' : 'same'),
      create: async (inputs) => ({ id: name, outputs: stored((await real.create(this.withAccess(inputs))).outs) }),
      update: async (inputs, olds) =>
        stored((await real.update('', this.withAccess(olds), this.withAccess(inputs))).outs),
      delete: () => Promise.resolve(),
    };
    const inputs = { order: { ...order, owner: OWNER, description }, volume: '' };
    return { urn, type: DATA_DISK_TYPE, parent: `${PREFIX}::${NODE_TYPE}::${name}`, inputs, provider };
  }

  /** Asks the provider of each data disk whether it differs. One that does has no volume in a preview. */
  async compare(disks: Goal[], entries: Entry[]): Promise<void> {
    const real = dataDisks.dataDiskProvider(this.run.env, PROCESSES, this.run.process.memory);
    for (const { urn, inputs } of disks) {
      const old = entries.find((entry) => entry.urn === urn);
      const { changes } = old ? await real.diff('', this.withAccess(old.outputs), this.withAccess(inputs)) : {};
      if (changes === true) this.changed.add(urn);
    }
    this.readVolumes(entries.filter(({ urn }) => !this.changed.has(urn)));
  }

  /** @returns whether they are others than the program has known. */
  readVolumes(entries: Entry[]): boolean {
    const before = this.volumes;
    const disks = entries.filter(({ type }) => type === DATA_DISK_TYPE);
    this.volumes = new Map(
      disks.map(({ outputs }) => [diskHolderName(outputs['order'] as { node: string }), String(outputs['volume'])]),
    );
    return !isDeepStrictEqual(this.volumes, before);
  }

  /** Gives the chain of a node its real VM, the size of its data disk, and the hook for a system disk that was copied. */
  ofNode(goals: Goal[], node: NodePlan, schematic: string): Goal[] {
    const { ownedDisks = [] } = nodeInRun(node.name, this.run.env).found ?? {};
    const volumes = node.dataDisks.map(({ slot }) =>
      ownedDisks.includes(keyOf({ slot })) ? '' : (this.volumes.get(diskHolderName({ node: node.name, slot })) ?? ''),
    );
    const args = nodeVmArgs(this.run.config, node, known(schematic), volumes.map(known));
    const tags = tagsWithOwnership(args.tags as string[], known(OWNER), node.vmId);
    const vm = JSON.parse(JSON.stringify({ ...args, tags })) as Inputs;
    return goals.flatMap((goal): Goal[] => {
      if (goal.type === VM_TYPE)
        return [
          { ...goal, inputs: vm, provider: this.vmProvider(node, goal.urn) },
          this.guard(goal, guardedNode(node)),
          ...node.dataDisks.map((disk) => this.size(node, disk, goal)),
        ];
      if (goal.urn.endsWith('-config')) return [node.awaitsDisk ? this.withSystemDisk(goal, node) : goal];
      const target = { ...(goal.inputs['node'] as { keepsDataDisk?: true }) };
      if (volumes.length === 0 || volumes.includes('')) delete target.keepsDataDisk;
      const hardware = 'hardware' in goal.inputs && {
        hardware: recordedHardware(node, { ...vm, tags: args.tags } as never),
      };
      const needs = goal.urn.endsWith('-identity') && { needs: vmNeedsOf(this.run.config, node, volumes) };
      return [{ ...goal, inputs: { ...goal.inputs, node: target, ...hardware, ...needs } }];
    });
  }

  /** For a VM or template that only the state has. */
  deleter(): Pick<Provider, 'delete'> {
    return pluginProvider(this.hosts, this.run.process, { ignoreChanges: [], replaceOnChanges: [] });
  }

  private vmProvider(node: NodePlan, urn: string): Provider {
    const { world } = this;
    const { process, replace, env } = this.run;
    const ignoreChanges = [...ignoredPaths(node), ...ignoredTags(node.vmId, runContext(env))];
    const options = { node: node.name, ignoreChanges, replaceOnChanges: replacingPaths(node) };
    const plugin = pluginProvider(this.hosts, process, { ...options, isForced: replace.includes(urn) });
    const update: Provider['update'] = (news, outputs, olds) => {
      const vm = world.machines.vms.get(node.vmId);
      const { dedicated: memory } = news['memory'] as { dedicated: number };
      if (touches(differingPaths(olds, news), ['memory', 'cpu'])) refuseUnplanned(process, node.name, 'stop');
      if (
        vm &&
        touches(plugin.paths(outputs, news), ['memory']) &&
        world.settings.of(vm)?.configuredMemory !== memory
      ) {
        world.truth.noteAct(process, vm, 'reconfigured');
        if (world.settings.isNews(vm, { memory })) checkNewSettings(world, process, vm);
      }
      return plugin.update(news, outputs, olds);
    };
    const create: Provider['create'] = (inputs) => {
      world.nodesByVm.set(String(inputs['name']), node.name);
      if (this.run.config.cluster.dhcp) this.hosts.leases.set(node.nics[0]!.mac.toUpperCase(), node.address);
      return plugin.create(inputs);
    };
    return { ...plugin, create, update };
  }

  private size({ name: node, vmId, host }: NodePlan, { slot, size }: DataDisk, vm: Goal): Goal {
    const real = dataDisks.dataDiskSizeProvider(PROCESSES);
    const grow = async (inputs: Inputs): Promise<{ id: string }> => ({
      id: (await real.create(this.withAccess(inputs))).id,
    });
    const provider: Provider = {
      diff: (olds, news) => (olds['vm'] !== news['vm'] ? 'replace' : olds['size'] === news['size'] ? 'same' : 'update'),
      create: grow,
      update: (inputs) => grow(inputs).then(() => undefined),
      delete: () => Promise.resolve(),
    };
    const urn = urnOf(DATA_DISK_SIZE_TYPE, `${diskHolderName({ node, slot })}-size`);
    const inputs = { node, vmId, host, size, ...(slot > 1 && { slot }) };
    return { urn, type: DATA_DISK_SIZE_TYPE, parent: vm.parent!, inputs, ids: { vm: vm.urn }, provider };
  }

  private withSystemDisk(goal: Goal, node: NodePlan): Goal {
    const create: Provider['create'] = async (inputs) => {
      await giveOwnSystemDisk(this.hosts.clientOf(this.run.process).writer, nextVmOf(node));
      return goal.provider.create(inputs);
    };
    return { ...goal, provider: { ...goal.provider, create } };
  }

  private withAccess(inputs: Inputs): never {
    return { ...inputs, proxmox: this.hosts.accessOf(this.run.process) } as never;
  }
}

function stored({ order, volume }: dataDisks.DataDiskInputs): Inputs {
  return { order, volume };
}

function urnOf(type: string, name: string): string {
  return `${PREFIX}::${NODE_TYPE}$${type}::${name}`;
}
