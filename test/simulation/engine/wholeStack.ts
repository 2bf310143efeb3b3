import { createHash } from 'node:crypto';
import { leave } from '@prox-ops/operations/migrations/storedProviders';
import { type LifecycleInputs, type LifecycleStep } from '@prox-ops/operations/runtime/contract/contract';
import { removeNode } from '@prox-ops/operations/lifecycle/steps';
import { runContext } from '@prox-ops/operations/runtime/contract/runContext';

import type { ClusterPlan } from '../../../config/plan';
import type { StackConfig } from '../../../config/schema';
import type { Site } from '../ports';
import type { Process } from '../process';
import { product } from '../product';
import { ProxmoxResources } from '../proxmox/resources';
import { stepPortsOf } from '../world/stepPorts';
import { PREFIX, SHARED_PARENTS } from './backend';
import { type EngineModel, type Entry, type Goal, type Provider, registered, type Step, UNKNOWN } from './model';
import { describeNodes, NODE_TYPE, planFor, VM_TYPE } from './program';
import { vmProvider } from './providers';
import { deletions, refuseBrokenState, refuseTargets, targeted } from './targets';
import { guardProvider } from '../proxmox/deletionGuard';
import { progressLine, type Progress } from '@prox-ops/operations/runtime/contract/progress';

const { describeImage } = product('build/config/plan');
const { schematicText } = product('build/config/nodes/variants');

const SCHEMATIC = 'talos:imageFactory/schematic:Schematic';
const IMAGE = 'proxmoxve:download/file:File';
const BOOTSTRAP = 'talos:machine/bootstrap:Bootstrap';
const ADD_ON = 'kubernetes:rbac.authorization.k8s.io/v1:ClusterRole';

/** A state has each resource behind its dependencies. In this order of types, it does. */
const ORDER = [
  'Schematic',
  'File',
  'template',
  'TalosNode',
  'DataDisk',
  'NodeIdentity',
  'VmLegacy',
  'DeletionGuard',
  'DataDiskSize',
  'ConfigurationApply',
  'Bootstrap',
].concat(['NodeReady', 'EtcdMembership', 'LinstorEvacuation', 'NodeDrain', 'HealthGate', 'ClusterRole']);

const urnOf = (type: string, name: string): string => `${PREFIX}::${SHARED_PARENTS}$${type}::${name}`;
const idOf = (text: string): string => createHash('sha256').update(text).digest('hex');

/**
 * The program with everything that nodes share, and with the dependencies of components/. It describes all nodes, also added
 * and removed ones. The other simulations have only the resources of the nodes that they change, which is faster.
 */
export class WholeStack {
  readonly shared: Goal[];
  /** Only on the lab's Proxmox. */
  private readonly resources: ProxmoxResources | undefined;
  private readonly disks: Goal[];
  private readonly describe: () => Goal[][];
  /** Undefined until they are needed, and again when the volume of a data disk has become known. */
  private described: Goal[][] | undefined;

  /** @param targets undefined: all resources. @param isPreview it does not know the id of a new schematic. */
  constructor(
    private readonly site: Site,
    private readonly process: Process,
    env: Process['env'],
    private readonly targets: string[] | undefined,
    { replace = [], isPreview = false }: { replace?: string[] | undefined; isPreview?: boolean },
  ) {
    const { world, file, backend } = site;
    const { scope: { onlyNodes = [] } = {}, ...run } = runContext(env);
    const { config, plan } = planFor(file.read().config, run);
    const text = schematicText(config, 'standard');
    world.schematics.set(idOf(text), text);
    const built = backend.entries.find((entry) => entry.type === SCHEMATIC && !entry.delete);
    const isNew =
      built?.inputs['schematic'] !== text && (targets?.includes(urnOf(SCHEMATIC, 'schematic-standard')) ?? true);
    const schematic = isNew ? (isPreview ? UNKNOWN : idOf(text)) : built!.id;
    // As config/run/narrowing.ts.
    const isNarrowed = targets !== undefined && onlyNodes.length > 0 && !onlyNodes.includes(plan.first.name);
    const nodes = plan.nodes.filter(({ name }) => !isNarrowed || name === plan.first.name || onlyNodes.includes(name));
    const templates = plan.templates.filter(({ key }) => !isNarrowed || nodes.some(({ template }) => template === key));
    const names = nodes.map(({ name }) => name);
    const goals = describeNodes({ world, process, env, replace, schematic }, file.read().config, {
      ...run,
      scope: { onlyNodes: names },
    });
    const resources =
      world.proxmox && new ProxmoxResources(world, world.proxmox, { process, env, replace, config, plan });
    this.resources = resources;
    this.disks = nodes.flatMap((node) => resources?.dataDisks(node, schematic) ?? []);
    this.describe = () =>
      nodes.map((node) => {
        const own = goals.get(node.name)!;
        const disks = this.disks.filter(({ parent }) => parent === own[0]!.parent);
        return withDependencies(resources?.ofNode(own, node, schematic) ?? own, node, disks);
      });
    const first = goals.get(plan.first.name)!.find(({ urn }) => urn.endsWith('-config'))!;
    this.shared = [
      plain(SCHEMATIC, 'schematic-standard', { schematic: text }, [], idOf(text)),
      ...this.templates(templates, schematic),
      plain(BOOTSTRAP, 'bootstrap', {}, [first.urn]),
      ...(config.addons.driverAccess && !isNarrowed
        ? [plain(ADD_ON, 'access', {}, [urnOf(BOOTSTRAP, 'bootstrap')])]
        : []),
    ];
  }

  get nodes(): Goal[][] {
    return (this.described ??= this.describe());
  }

  /** What no node has. A template is replaced together with its guard. */
  private get chains(): Goal[][] {
    const all = [...this.shared, ...this.disks];
    return all.filter(({ ids }) => !ids).map((goal) => [goal, ...all.filter(({ ids }) => ids?.['vm'] === goal.urn)]);
  }

  get goals(): Goal[] {
    return [...this.shared, ...this.disks, ...this.nodes.flat()];
  }

  /** Call before a preview or an update: the provider of data disks may ask Proxmox, and the VMs get its answer. */
  async compareDisks(model: EngineModel): Promise<void> {
    await this.resources?.compare(this.disks, model.entries);
  }

  /** @param ofNodes the steps of the nodes that the program describes. */
  preview(model: EngineModel, ofNodes: Step[]): Step[] {
    const gone = deletions(model.entries, model.entries, this.goals, undefined);
    const deleted = gone.map((old): Step => ({
      op: old.delete ? 'delete-replaced' : 'delete',
      urn: old.urn,
      type: old.type,
      old,
    }));
    return [...this.chains.flatMap((chain) => model.preview(chain)), ...ofNodes, ...deleted];
  }

  /** @param updateNodes runs the chains of the nodes. @throws the error of the engine. */
  async update(model: EngineModel, updateNodes: () => Promise<void>): Promise<void> {
    const { targets, goals } = this;
    const before = inOrder(model.entries);
    if (targets) refuseTargets(before, goals, targets);
    try {
      for (const chain of this.chains.map((goals) => goals.map((goal) => this.slowly(goal))))
        await model.update(targets ? targeted(model, chain, targets) : chain);
      if (this.resources?.readVolumes(model.entries) === true) this.described = undefined;
      await updateNodes();
      for (const old of deletions(before, inOrder(model.entries), goals, targets))
        await model.remove(old, this.providerOf(old));
      refuseBrokenState(model.entries);
    } finally {
      model.entries = inOrder(model.entries);
    }
  }

  private slowly(goal: Goal): Goal {
    if (!goal.inputs['template']) return goal;
    const create: Provider['create'] = async (...args) => {
      // A fault can begin with this request.
      await this.process.ask(
        'proxmox',
        'import a template',
        true,
        () => undefined,
        (why) => new Error(why),
      );
      await this.site.world.buildTemplate();
      await this.process.awake();
      return goal.provider.create(...args);
    };
    return { ...goal, provider: { ...goal.provider, create } };
  }

  /** Creates what is in the lab's Proxmox. @param ownsDisks see `RollRequest`. @returns the state after a first build. */
  async build(model: EngineModel, ownsDisks = false): Promise<Entry[]> {
    for (const goal of [...this.shared, ...(ownsDisks ? [] : this.disks)]) await model.update([goal]);
    this.resources?.readVolumes(model.entries);
    for (const goal of this.nodes.flat().filter(({ type }) => type === VM_TYPE)) await model.update([goal]);
    // A step is never older than its VM.
    const created = model.entries.at(-1)?.created ?? '';
    return this.built().map((entry) => model.find(entry.urn) ?? { ...entry, created });
  }

  /** The state after a first build, whose templates and VMs the world has already. */
  built(): Entry[] {
    const idOfGoal = ({ type, inputs, urn }: Goal): string =>
      type === VM_TYPE ? String(inputs['vmId']) : type === SCHEMATIC ? idOf(String(inputs['schematic'])) : urn;
    const entries = this.goals.map((goal): Entry => {
      const { urn, type, parent, dependencies = [], ids = {} } = goal;
      const known = Object.entries(ids).map(([key, of]) => [key, idOfGoal(this.goals.find((one) => one.urn === of)!)]);
      const inputs = { ...(goal.provider.check?.(goal.inputs) ?? goal.inputs), ...Object.fromEntries(known) };
      return {
        urn,
        type,
        id: idOfGoal(goal),
        ...(parent !== undefined && { parent }),
        ...registered(inputs),
        outputs: inputs,
        dependencies,
      };
    });
    return inOrder(entries);
  }

  private templates(templates: ClusterPlan['templates'], schematic: string): Goal[] {
    const made = urnOf(SCHEMATIC, 'schematic-standard');
    const goals = templates.flatMap((planned): Goal[] => {
      const { key, vmId, host, name, release } = planned;
      const fileName = `talos-${release.talos}-${schematic}`;
      const image = plain(IMAGE, `image-${host}-standard-${release.talos}`, { nodeName: host, fileName }, [made]);
      const inputs = {
        vmId,
        name,
        nodeName: host,
        template: true,
        tags: ['prox-ops', 'template'],
        description: describeImage(release.talos, schematic),
        disks: [{ interface: 'scsi0', size: 10 }],
      };
      const provider = this.templateProvider({ ...release, schematic });
      const template = {
        urn: urnOf(VM_TYPE, `template-${key}`),
        type: VM_TYPE,
        inputs,
        provider,
        dependencies: [made, image.urn],
      };
      const { resources } = this;
      if (!resources) return [image, template];
      const file = resources.image(planned, schematic, image);
      return [file, ...resources.template(planned, file, template)];
    });
    return [...new Map(goals.map((goal) => [goal.urn, goal])).values()];
  }

  private templateProvider(release = { talos: '', kubernetes: '', schematic: '' }): Provider {
    const { machines } = this.site.world;
    return {
      diff: (olds, news) => (olds['description'] === news['description'] ? 'same' : 'replace'),
      create: (inputs) => {
        const { vmId, name, nodeName: host } = inputs as { vmId: number; name: string; nodeName: string };
        if (machines.vms.has(vmId)) return Promise.reject(new Error(`${name} cannot get the VM id ${vmId}`));
        machines.clone({ vmId, name, host, address: '', release }).template = true;
        return Promise.resolve({ id: String(vmId) });
      },
      delete: ({ vmId }) => Promise.resolve(void machines.vms.delete(Number(vmId))),
    };
  }

  /** For a resource that only the state has. */
  private providerOf({ urn, type, inputs }: Entry): Pick<Provider, 'delete'> {
    const { world } = this.site;
    const { clock, deps } = stepPortsOf(world, this.process);
    const ctx = { clock, report: (progress: Progress) => world.tell(progressLine(progress)) };
    if (type.endsWith('DeletionGuard')) return guardProvider(world, this.process);
    if (type === VM_TYPE && this.resources) return this.resources.deleter();
    if (type === VM_TYPE)
      return inputs['template'] ? this.templateProvider() : vmProvider(world, this.process, undefined as never, false);
    const identity = inputs as unknown as LifecycleInputs;
    if (type.endsWith('NodeIdentity'))
      return { delete: () => removeNode(identity, ctx, deps).then(() => world.truth.noteRemoved(identity.node.name)) };
    if (!type.startsWith('pulumi-nodejs:') || type.includes(':DataDisk')) return { delete: () => Promise.resolve() };
    // Each update has a new process, which has not seen the successor of a removed node.
    const step = urn.split('-').at(-1) as LifecycleStep;
    return {
      delete: (outputs) =>
        leave(step, outputs as unknown as LifecycleInputs, { ...ctx, change: { action: 'remove' } }, deps),
    };
  }
}

/** A resource that is nothing but its entry. A new one is created before the old one is deleted. */
function plain(type: string, name: string, inputs: Goal['inputs'], dependencies: string[], id = name): Goal {
  const provider: Provider = {
    diff: (olds, news) => (JSON.stringify(olds) === JSON.stringify(news) ? 'same' : 'replace'),
    create: () => Promise.resolve({ id }),
    delete: () => Promise.resolve(),
  };
  return { urn: urnOf(type, name), type, inputs, dependencies, provider, createsFirst: true };
}

/** As components/talosNode.ts. */
function withDependencies(goals: Goal[], node: ClusterPlan['nodes'][number], disks: Goal[]): Goal[] {
  const component = { ...plain(NODE_TYPE, node.name, {}, []), urn: goals[0]!.parent! };
  const schematic = node.inPlace?.release ? [] : [urnOf(SCHEMATIC, 'schematic-standard')];
  const template = node.kept || node.inPlace || node.upgraded ? [] : [urnOf(VM_TYPE, `template-${node.template}`)];
  const chain = goals.map((goal, index): Goal => {
    const own = goal.type === VM_TYPE ? template : goal.urn.endsWith('-gate') ? [urnOf(BOOTSTRAP, 'bootstrap')] : [];
    const before = goals.slice(0, index).findLast(({ type }) => !type.endsWith('DataDiskSize'));
    return { ...goal, dependencies: before ? [before.urn, ...schematic, ...own] : disks.map(({ urn }) => urn) };
  });
  return [component, ...chain];
}

function inOrder(entries: Entry[]): Entry[] {
  const rank = ({ type, inputs }: Entry): number =>
    ORDER.indexOf(inputs['template'] ? 'template' : type.split(':').at(-1)!);
  return entries.toSorted((left, right) => rank(left) - rank(right));
}

/** The id that the factory gives the schematic of this stack file. */
export function schematicIdOf(config: StackConfig): string {
  return idOf(schematicText(config, 'standard'));
}
