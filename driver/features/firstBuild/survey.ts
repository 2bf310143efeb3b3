import { isDeepStrictEqual } from 'node:util';
import { FIRST_CNI } from '@prox-ops/operations/addOns/firstRelease';
import { apiServerUrl } from '@prox-ops/operations/clients/apiServers';
import { fewAtOnce } from '@prox-ops/operations/clients/askNodes';
import { etcdOn } from '@prox-ops/operations/etcd/firstBootstrap';
import type { NodeTarget } from '@prox-ops/operations/runtime/contract/contract';
import type { Stack } from '@pulumi/pulumi/automation';
import { ciliumRelease } from '../../../config/addOns/ciliumRelease';
import { planCluster } from '../../../config/plan';
import type { StackConfig } from '../../../config/schema';
import { plain } from '../../engine/state/deployment';
import { vmAddress } from '../../engine/vms/doomed';
import { BOOTSTRAP_TYPE, CONFIGURATION_TYPE, RELEASE_TYPE, type StackState, VM_TYPE } from '../../engine/state/state';
import { recordedNodes } from '../../plan/renamedNodes';
import type { Preview } from '../../plan/rollPlan';
import type { BegunMachine, HalfBuilt } from './halfBuilt';
import { type FirstBuildClients, firstBuildClients } from './machines';
import { isClusterInUse } from '@prox-ops/operations/vm/inCluster';
import { clusterPorts } from '../../engine/access/ports';
import { losesBegunVm } from '@prox-ops/operations/runtime/contract/nodeChange';

/** Asks the machines that earlier runs of a first build have left. */
export async function surveyBuild(
  stack: Stack,
  config: StackConfig,
  state: StackState,
  plan: Preview,
): Promise<HalfBuilt> {
  const recorded = state.resources().find(({ type }) => type === BOOTSTRAP_TYPE)?.inputs.node;
  const bootstrap =
    recorded === undefined ? 'none' : recorded === planCluster(config).first.address ? 'first' : 'other';
  const nodes = recordedNodes(state).flatMap((node) => (state.hasVm(node.name) ? asCreated(node, state) : []));
  if (nodes.length === 0) return { machines: [], bootstrap, isUsed: undefined };
  const clients = await firstBuildClients(stack, config, state);
  const otherwise = hasOtherCilium(stack, config, state) ? 'configure' : 'keep';
  const machines = await fewAtOnce(nodes, async (node): Promise<BegunMachine> => {
    const { name, metal, role, address } = node;
    const known = {
      name,
      metal,
      planned: plannedFor(name, plan) ?? otherwise,
      isConfigured: isConfigured(name, state),
    } as const;
    if (role === 'controlplane') {
      const { hasData } = await etcdOn(node, clients);
      return {
        ...known,
        isBlank: hasData === false && !known.isConfigured,
        etcd: hasData === undefined ? 'unknown' : hasData ? 'yes' : 'no',
      };
    }
    const isBlank = !known.isConfigured && Boolean(await clients.talos.maintenanceStatus(address).catch(() => false));
    return { ...known, isBlank, isLost: !known.isConfigured && !isBlank, etcd: 'no' };
  });
  const member = nodes.find((_, index) => machines[index]?.etcd === 'yes');
  return { machines, bootstrap, isUsed: member && (await isUsed(stack, member, clients).catch(() => undefined)) };
}

/** Whether one of these control planes has the data of etcd, although the state has no bootstrap. */
export async function hasUnrecordedEtcd(
  stack: Stack,
  config: StackConfig,
  state: StackState,
  names: string[],
): Promise<boolean> {
  const nodes = recordedNodes(state).filter(({ name }) => names.includes(name));
  if (state.isBootstrapped() || nodes.length === 0) return false;
  const clients = await firstBuildClients(stack, config, state);
  return (await fewAtOnce(nodes, (node) => etcdOn(asCreated(node, state), clients))).some(({ hasData }) => hasData);
}

/** The identity has a new address or VM id before the machine does. */
function asCreated(node: NodeTarget, state: StackState): NodeTarget {
  const { inputs } = state.ofNode(node.name).find(({ type }) => type === VM_TYPE) ?? {};
  return inputs ? { ...node, vmId: Number(inputs.vmId), address: vmAddress(inputs) ?? node.address } : node;
}

export function isConfigured(node: string, state: StackState): boolean {
  return state.ofNode(node).some(({ type, urn }) => type === CONFIGURATION_TYPE && state.exists(urn));
}

export function plannedFor(name: string, { nodes, changes }: Preview): 'configure' | 'delete' | undefined {
  if (nodes.some((node) => node.name === name && (losesBegunVm(node) || node.action === 'remove'))) return 'delete';
  const configuration = changes.find(({ node, type }) => node === name && type === CONFIGURATION_TYPE);
  return configuration?.paths?.includes('machineConfigurationInput') ? 'configure' : undefined;
}

/** Cilium is installed only once, so a correction of it needs a new etcd. No preview shows it. */
function hasOtherCilium({ workspace }: Stack, config: StackConfig, state: StackState): boolean {
  const installed = state
    .resources()
    .find(({ type, inputs }) => type === RELEASE_TYPE && inputs.name === FIRST_CNI.name);
  const wanted = installed && ciliumRelease(config, workspace.workDir);
  if (!wanted) return false;
  const { version, values } = installed.inputs;
  return (wanted.version ?? version) !== version || !isDeepStrictEqual(plain(values), wanted.values);
}

/** It asks the machine itself, because the VIP may be the mistake. */
async function isUsed(stack: Stack, { address }: NodeTarget, { talos }: FirstBuildClients): Promise<boolean> {
  const kubeconfig = (await talos.kubeconfig(address)).replace(/(?<=\bserver: )\S+/, apiServerUrl(address));
  return isClusterInUse(clusterPorts(stack).kubernetes(kubeconfig, 0));
}
