import { diffStep as diffBracket, formerReleasesOf } from '@prox-ops/operations/lifecycle/diff';
import { LIFECYCLE, lifecycleType } from '@prox-ops/operations/runtime/contract/table';
import { lifecycleProvider } from '@prox-ops/operations/lifecycle/providers';
import { runContext } from '@prox-ops/operations/runtime/contract/runContext';
import { stepSettings } from '@prox-ops/operations/runtime/contract/settings';
import type { ClusterAccess, LifecycleInputs, LifecycleStep } from '@prox-ops/operations/runtime/contract/contract';
import type { RunContext } from '@prox-ops/operations/runtime/contract/runContext';
import type { VmNeeds } from '@prox-ops/operations/runtime/contract/contract';
import { OneByOne } from '@prox-ops/operations/methods/settings/oneByOne';
import type { ClusterPlan, NodePlan } from '../../../config/plan';
import type { StackConfig } from '../../../config/schema';
import { product } from '../product';
import type { Process } from '../process';
import { schematicOf } from '../world/machines';
import { stepPortsOf, type StepPorts } from '../world/stepPorts';
import type { World } from '../world/world';
import { OWNER, PREFIX } from './backend';
import { type Goal, type Provider, UNKNOWN } from './model';
import { configurationProvider, vmProvider } from './providers';
import { progressLine } from '@prox-ops/operations/runtime/contract/progress';

const planning = product('build/config/plan');
const { describeMachine, installerImage, targetOf } = planning;
const { bootConfiguration } = product('build/config/nodes/bootConfiguration');
const { nextVm } = product('build/config/machines/vmHardware');
const { ignoredPaths, recordedHardware } = product('build/components/nodeVm');
const { withRunChoices } = product('build/config/run/nodeChoices');
const { inRun } = product('build/config/run/overrides');

export const VM_TYPE = 'proxmoxve:index/vmLegacy:VmLegacy';
export const NODE_TYPE = 'prox-ops:node:TalosNode';
const IDENTITY_TYPE = 'pulumi-nodejs:dynamic/prox-ops:NodeIdentity';
const CONFIGURATION_TYPE = 'talos:machine/configurationApply:ConfigurationApply';

export const TOKEN = 'root@pam!prox-ops=7c1e9b52-d4a6-4f38-9e07-b5a3c8f2614d';

type Inputs = Record<string, unknown>;

/** Where the providers of one preview or update run. */
interface ProviderHost {
  world: World;
  process: Process;
  env: Process['env'];
  /** URNs to replace even if nothing differs. */
  replace: string[];
  /** Only for `WholeStack`: the id of the schematic. */
  schematic?: string;
}

interface Planned {
  config: StackConfig;
  plan: ClusterPlan;
}

/** By configuration and run: most rollouts need the same few. */
const planned = new WeakMap<StackConfig, Map<string, Planned>>();

export function planFor(file: StackConfig, run: RunContext): Planned {
  const known = planned.get(file) ?? new Map<string, Planned>();
  planned.set(file, known);
  const key = JSON.stringify(run);
  const config = known.get(key)?.config ?? inRun(file, run);
  const result = known.get(key) ?? { config, plan: withRunChoices(planning.planCluster(config), run) };
  known.set(key, result);
  return result;
}

/** The resources that the program describes for each node, as in components/talosNode.ts. */
export function describeNodes(host: ProviderHost, file: StackConfig, run: RunContext): Map<string, Goal[]> {
  const { config, plan } = planFor(file, run);
  const only = run.scope?.onlyNodes ?? [];
  const nodes = plan.nodes.filter(({ name }) => run.scope?.onlyNodes === undefined || only.includes(name));
  const ports = stepPortsOf(host.world, host.process);
  return new Map(nodes.map((node) => [node.name, goalsOf(host, ports, config, plan, node)]));
}

function goalsOf(host: ProviderHost, ports: StepPorts, config: StackConfig, plan: ClusterPlan, node: NodePlan): Goal[] {
  const { world, process } = host;
  const { name, role, release } = node;
  const parent = `${PREFIX}::${NODE_TYPE}::${name}`;
  const urn = (type: string, suffix: string): string => `${PREFIX}::${NODE_TYPE}$${type}::${name}-${suffix}`;
  const keeps = world.keepsDisks && node.hardware.dataDisk !== undefined && { keepsDataDisk: true as const };
  const common = {
    node: { ...targetOf(node), ...keeps },
    access: { ...accessOf(config, plan), ...(world.proxmox && { owner: OWNER }) },
    settings: stepSettings(config),
  };
  const isWhole = host.schematic !== undefined;
  const ofFactory = isWhole ? (node.inPlace?.release?.schematic ?? host.schematic!) : schematicOf(node.variant);
  const schematic = node.installer ?? ofFactory;
  const made = { talos: release.talos, kubernetes: release.kubernetes, schematic };
  const vm = urn(VM_TYPE, 'vm');
  const installer = installerImage(config, schematic, release.talos, node);
  const text = (isWhole || world.settings.of(world.machines.of(name))) && world.render(config, node, installer);
  // As the hook of components/lifecycle/settingsGuards.ts.
  const guard = (): Promise<void> =>
    new OneByOne(
      { clock: ports.clock, report: (progress) => world.tell(progressLine(progress)) },
      ports.deps,
    ).beforeConfiguration({ inputs: common, kind: role, times: config.rollout }, text ?? '');
  const vmGoal = {
    urn: vm,
    type: VM_TYPE,
    parent,
    inputs: { ...(isWhole && nextVm(config, node)), ...vmInputs(config, node, made, isWhole) },
    provider: vmProvider(world, process, node, host.replace.includes(vm)),
    ignoreChanges: ignoredPaths(node),
  };
  const hardware = isWhole && !node.metal && !node.kept && recordedHardware(node, vmGoal.inputs as never);
  const ids = node.metal ? {} : { vm };
  const steps = [...LIFECYCLE].reverse().filter(({ step }) => step !== 'etcd' || role === 'controlplane');
  return [
    {
      urn: urn(IDENTITY_TYPE, 'identity'),
      type: IDENTITY_TYPE,
      parent,
      inputs: common,
      provider: identityProvider(host),
    },
    ...(node.metal ? [] : [vmGoal]),
    {
      urn: urn(CONFIGURATION_TYPE, 'config'),
      type: CONFIGURATION_TYPE,
      parent,
      inputs: {
        node: (node.kept ?? node).address,
        kubernetes: node.inPlace?.controlPlane ?? release.kubernetes,
        kubelet: node.kubelet ?? release.kubernetes,
        satellite: node.satellite,
        ...(node.kept && isWhole && { kept: true }),
        ...(text && { machineConfigurationInput: text }),
      },
      ids,
      provider: configurationProvider(world, process, node, guard),
    },
    ...steps.map(({ step }) => ({
      urn: urn(lifecycleType(step), step),
      type: lifecycleType(step),
      parent,
      inputs: {
        ...common,
        release: made,
        ...(step === 'gate' && hardware && { hardware }),
        ...(step === 'turn' && { deletesOnlyItself: true }),
      },
      ids,
      provider: stepProvider(step, host, ports),
    })),
  ];
}

function vmInputs(config: StackConfig, node: NodePlan, release: LifecycleInputs['release'], isWhole: boolean): Inputs {
  const description = describeMachine({ ...node.release }, release.schematic, bootConfiguration(config, node));
  const parts = { memory: { dedicated: node.hardware.memory }, smbios: { uuid: node.uuid } };
  const initialization = { ipConfigs: [{ ipv4: { address: `${node.address}/24` } }] };
  return {
    vmId: node.vmId,
    name: node.name,
    nodeName: node.host,
    description: release.schematic === UNKNOWN ? UNKNOWN : description,
    ...(!isWhole && { ...parts, initialization }),
    tags: node.tags,
    clone: { vmId: node.templateVmId },
    deleteUnreferencedDisksOnDestroy: false,
    purgeOnDestroy: false,
    ...node.inPlace?.vm,
  };
}

export function accessOf({ cluster, proxmox, linstor }: StackConfig, { controlPlanes }: ClusterPlan): ClusterAccess {
  return {
    clusterName: cluster.name,
    kubeconfig: '',
    talosconfig: '{}',
    controlPlanes: controlPlanes.map(({ address }) => address),
    proxmoxEndpoint: proxmox.endpoint,
    proxmoxToken: TOKEN,
    ...(linstor && { linstor: { namespace: linstor.namespace, selector: linstor.controllerSelector } }),
  };
}

/** Compared by value, without the text of the access, which never differs. */
function identityProvider({ env, process }: ProviderHost): Provider {
  return {
    diff: (olds, news) => {
      const node = news['node'] as LifecycleInputs['node'];
      // The steps that delete the node learn here which machine follows.
      process.memory.successors.set(node.name, { node, needs: news['needs'] as VmNeeds | undefined });
      const differs = ['settings', 'node'].some((key) => JSON.stringify(olds[key]) !== JSON.stringify(news[key]));
      return differs || runContext(env).nodes?.[node.name]?.ranBefore ? 'update' : 'same';
    },
    create: (inputs) => Promise.resolve({ id: String((inputs['node'] as { uuid: string }).uuid) }),
    update: (_inputs, olds) => Promise.resolve({ formerReleases: formerReleasesOf(olds as never, env) }),
    delete: () => Promise.reject(new Error('only `WholeStack` removes a node')),
  };
}

/** The real provider of a lifecycle step. */
function stepProvider(
  step: LifecycleStep,
  { world, env, process }: ProviderHost,
  { clock, deps }: StepPorts,
): Provider {
  const real = lifecycleProvider(
    step,
    { clock, report: (progress) => world.tell(progressLine(progress)) },
    deps,
    process.memory,
  );
  return {
    diff: (olds, news) => {
      const { changes, replaces } = diffBracket(
        step,
        olds as unknown as LifecycleInputs,
        news as unknown as LifecycleInputs,
        deps.processes,
        env,
        process.memory,
      );
      return replaces.length > 0 ? 'replace' : changes ? 'update' : 'same';
    },
    create: async (inputs) => {
      const { id, outs } = await real.create(inputs as unknown as LifecycleInputs);
      return { id, outputs: outs as Inputs };
    },
    delete: (outputs) => real.delete('', outputs as unknown as LifecycleInputs),
  };
}
