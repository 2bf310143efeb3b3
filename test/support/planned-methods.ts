import { createHash } from 'node:crypto';
import { stepSettings } from '@prox-ops/operations/runtime/contract/settings';
import { ignoredPaths, nodeVmArgs, replacingPaths } from '../../components/nodeVm';
import { schematicText } from '../../config/nodes/variants';
import { planCluster, targetOf } from '../../config/plan';
import { planChanges } from '../../config/planner/planner';
import type { StackConfig } from '../../config/schema';
import { ChangeSet } from '../../driver/engine/pulumi/changes';
import {
  BOOTSTRAP_TYPE,
  CONFIGURATION_TYPE,
  HEALTH_GATE_TYPE,
  DATA_DISK_SIZE_TYPE,
  NODE_READY_TYPE,
  SCHEMATIC_TYPE,
  StackState,
  VM_TYPE,
} from '../../driver/engine/state/state';
import { configurationsOf } from '../../driver/plan/machines/render';
import { planFrom, type Plan } from '../../driver/plan/rollPlan';
import { renderMachine } from '../../driver/stack/renderMachine';
import { differingPaths, keeping, touches } from '../simulation/engine/vmDiff';
import { pendingNodes } from '../../driver/plan/pendingNodes';

/*
 * A plan without an engine or a cluster. The VMs have the arguments and the options of the real component, talosctl renders the machine
 * configurations, and the driver's planner decides. The engine and the diff of the providers are a model.
 */

const urnOf = (type: string, name: string): string => `urn:pulumi:test::prox-ops::${type}::${name}`;
const NODE = 'prox-ops:node:TalosNode';

export interface Resource {
  type: string;
  urn: string;
  /** Empty for a resource of the cluster. */
  node: string;
  parent: string;
  id?: string;
  inputs: Record<string, unknown>;
  ignoreChanges?: string[];
  replaceOnChanges?: string[];
}

/** As components/talosNode.ts has them. @param built the stack file with which the data disks were created. */
function resourcesOf(config: StackConfig, built = config): Resource[] {
  const { nodes } = planCluster(config);
  const known = (value: string) => ({ apply: (use: (value: string) => unknown) => use(value) }) as never;
  const idOf = (variant: string): string => createHash('sha256').update(schematicText(config, variant)).digest('hex');
  const shared = (type: string, name: string) => ({
    type,
    urn: urnOf(`prox-ops:cluster:Shared$${type}`, name),
    node: '',
    parent: '',
    inputs: {},
  });
  const schematics = [...new Set(nodes.map(({ variant }) => variant))].map((variant) => ({
    ...shared(SCHEMATIC_TYPE, `schematic-${variant}`),
    id: idOf(variant),
  }));
  const ofNodes = nodes.flatMap((plan): Resource[] => {
    const { name: node, variant, release, address, dataDisks } = plan;
    const own = (type: string, inputs: object, suffix = ''): Resource => ({
      ...{ type, urn: urnOf(`${NODE}$${type}`, node + suffix), node, parent: urnOf(NODE, node) },
      inputs: structuredClone({ ...inputs }),
    });
    const volumes = dataDisks.map(({ slot }) => known(`${built.proxmox.dataStorage}:${node}-${slot}`));
    const vm = own(VM_TYPE, nodeVmArgs(config, plan, known(idOf(variant)), volumes), '-vm');
    return [
      { ...vm, ignoreChanges: ignoredPaths(plan), replaceOnChanges: ['clone', 'vmId', ...replacingPaths(plan)] },
      own(CONFIGURATION_TYPE, { node: address }, '-config'),
      own(NODE_READY_TYPE, { node: targetOf(plan), release: { ...release, schematic: idOf(variant) } }),
      own(HEALTH_GATE_TYPE, { settings: stepSettings(config) }),
      ...dataDisks.map(({ slot, size }) => own(DATA_DISK_SIZE_TYPE, { slot, size }, `-${slot}`)),
    ];
  });
  return [shared(BOOTSTRAP_TYPE, 'bootstrap'), ...schematics, ...ofNodes];
}

export type ModelledPlan = Pick<Plan, 'nodes' | 'prepare' | 'remaining'> & {
  /** What blocks the whole run. */
  refusals: string[];
};

/** @param secrets text of a secrets.yaml. @returns the methods that each node gets for an edited stack file. */
export async function plannerFor(config: StackConfig, secrets: string) {
  const plan = await plansFor(config, secrets);
  return async (edited: StackConfig): Promise<Record<string, string>> => {
    const { nodes, refusals } = await plan(edited);
    const methods: Record<string, string> = {};
    for (const { name, action } of nodes) methods[name] = [methods[name] ?? [], action].flat().join(', ');
    return refusals.length > 0 ? { all: 'refused' } : methods;
  };
}

/** The same for whole plans. @param sharedOf the resources that belong to no node. */
export async function plansFor(
  config: StackConfig,
  secrets: string,
  sharedOf: (config: StackConfig) => Promise<Resource[]> = () => Promise.resolve([]),
) {
  const texts = new Map<string, Promise<string>>();
  const render: typeof renderMachine = (...args) => {
    const [{ cluster, talos }, { role, release }, , patches, options] = args;
    const key = JSON.stringify([cluster.name, talos.contract, role, release, patches, options]);
    if (!texts.has(key)) texts.set(key, renderMachine(...args));
    return texts.get(key)!;
  };
  const before = resourcesOf(config);
  const applied = (address: string) =>
    before.find(({ type, inputs }) => type === CONFIGURATION_TYPE && inputs['node'] === address);
  const talos = {
    secretsOf: () => Promise.resolve(secrets),
    machineConfiguration: (address: string) =>
      Promise.resolve(applied(address)?.inputs['machineConfigurationInput'] as string),
  };
  const stack = {
    ports: { renderMachine: render, talos: () => talos, configWithoutCli: () => Promise.resolve({}) },
  } as never;
  const stateOf = (resources: Resource[]) => new StackState({ version: 3, deployment: { resources } });
  const withTexts = async (edited: StackConfig, resources: Resource[]): Promise<void> => {
    const next = configurationsOf(stack, edited, stateOf(resources));
    for (const { node, inputs } of resources.filter(({ type }) => type === CONFIGURATION_TYPE))
      inputs['machineConfigurationInput'] = await next(node);
  };
  await withTexts(config, before);
  const state = stateOf(before);
  const shared = await sharedOf(config);

  return async (edited: StackConfig): Promise<ModelledPlan> => {
    const after = resourcesOf(edited, config);
    await withTexts(edited, after);
    const ofNodes = (resources: Resource[]) => resources.filter(({ node }) => node !== '');
    const changes = previewOf([...ofNodes(before), ...shared], [...ofNodes(after), ...(await sharedOf(edited))]);
    const previewed = { ...planFrom(changes), changes: changes.all() };
    const pending = await pendingNodes(stack, previewed, { config: edited, state });
    const { nodes, refused, impossible } = planChanges(pending, edited, {});
    const remaining = previewed.remaining.filter(({ node }) => !pending.some(({ name }) => name === node));
    const refusals = [...refused.map(({ message }) => message), ...impossible];
    return { nodes, prepare: previewed.prepare, remaining, refusals };
  };
}

function previewOf(before: Resource[], after: Resource[]): ChangeSet {
  const resources = new Map([...before, ...after].map((one) => [one.urn, one]));
  const steps = [...resources.values()].map((resource) => {
    const [old, next] = [before, after].map((all) => all.find(({ urn }) => urn === resource.urn)?.inputs);
    const { ignoreChanges = [], replaceOnChanges = [] } = resource;
    const kept = old && next ? keeping(ignoreChanges, old, next) : next;
    const diffs = old && kept ? differingPaths(old, kept) : [];
    const forces = touches(diffs, replaceOnChanges);
    return { ...resource, old, next: kept, diffs, forces };
  });
  const changes = new ChangeSet();
  for (const { urn, parent, node, old, next, diffs, forces } of steps) {
    const isReplaced = forces || (node !== '' && steps.some((one) => one.node === node && one.forces));
    const own = isReplaced
      ? ['delete-replaced', 'replace', 'create-replacement']
      : [diffs.length > 0 ? 'update' : 'same'];
    for (const op of !old ? ['create'] : !next ? ['delete'] : own) {
      const metadata = { op, urn, diffs, old: old && { parent, inputs: old }, new: next && { parent, inputs: next } };
      changes.add({ resourcePreEvent: { metadata } } as never);
    }
  }
  return changes;
}
