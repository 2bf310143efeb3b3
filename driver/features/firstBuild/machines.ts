import type { ProxmoxClient } from '@prox-ops/operations/clients/proxmox/client';
import { TALOS_PORT, type TalosCli } from '@prox-ops/operations/clients/talos';
import { acceptsConnection } from '@prox-ops/operations/clients/tcp';
import { askAuthenticated } from '@prox-ops/operations/cluster/caCertificates';
import { readUnmetCondition, reasonIn } from '@prox-ops/operations/diagnosis/unmetCondition';
import type { Stack } from '@pulumi/pulumi/automation';
import { systemDiskSlot } from '../../../config/nodes/vmArguments';
import type { NodePlan } from '../../../config/plan';
import type { StackConfig } from '../../../config/schema';
import { hostOf } from '../../../config/values/ip';
import { clusterPorts } from '../../engine/access/ports';
import { credentialsIn } from '../../engine/repairs/unfinishedBuild';
import type { StackState } from '../../engine/state/state';
import { secrets } from '../../run/secretFilter';
import { proxmoxOf } from '../../engine/access/clients';

export interface FirstBuildClients {
  talos: TalosCli;
  proxmox: ProxmoxClient;
}

/** The clients for a cluster that has no outputs yet. Call it once the state has a node. */
export async function firstBuildClients(
  stack: Stack,
  config: StackConfig,
  state: StackState,
): Promise<FirstBuildClients> {
  const { talosconfig } = credentialsIn(state);
  if (talosconfig === undefined) throw new Error('The state has no talosconfig yet.');
  return clientsWith(stack, config, talosconfig);
}

export async function clientsWith(stack: Stack, config: StackConfig, talosconfig: string): Promise<FirstBuildClients> {
  secrets.addDocument(talosconfig);
  return { talos: clusterPorts(stack).talos(talosconfig), proxmox: await proxmoxOf(stack, config) };
}

const API_PORT = 6443;

/** How far a new machine has come. */
export interface JoinProgress {
  /** Undefined if it does not answer. */
  stage?: string;
  /** A clause. */
  reported: string;
  /** Sentences: what keeps it from joining, and which key to correct. */
  cause?: string | undefined;
}

export interface NewMachine extends FirstBuildClients {
  node: NodePlan;
  cluster: StackConfig['cluster'];
  /** URL of the Kubernetes API. */
  endpoint: string;
  accepts?: typeof acceptsConnection;
}

/** Asks the diagnosis about a machine that has not joined. It has never worked, so the stack file may have a wrong address. */
export async function readJoinProgress(asked: NewMachine): Promise<JoinProgress> {
  const { talos, node } = asked;
  const { name, address } = node;
  const answer = await askAuthenticated(talos, address, () => talos.machineStatus(address));
  if (answer.machine === 'in maintenance') return { stage: 'maintenance', reported: 'Talos is in maintenance mode' };
  if (answer.machine === 'ours') {
    const { stage, unmet } = answer.value;
    const found = await readUnmetCondition(talos, address, { unmet });
    const applies = found && (found.kind !== 'waits for disk' || hasSingleController(node));
    const cause = applies ? `${found.message} ${found.advice}` : await wrongEndpoint(asked);
    return { stage, reported: `Talos is ${stage}${unmet.length > 0 ? ` (${unmet.join('; ')})` : ''}`, cause };
  }
  if (answer.machine === 'silent' && !answer.why.includes('x509:'))
    return { reported: `its Talos API at ${address} does not answer`, cause: await wrongNetwork(asked) };
  const reason = answer.machine === 'silent' ? reasonIn(answer.why) : 'it is from another CA';
  return {
    reported: `the certificate at ${address} is not accepted`,
    cause: `Another machine may have ${address}, or a clock is wrong (${reason}). Check nodes.${name}.address, and the clocks of this computer and the host.`,
  };
}

async function wrongNetwork({ node, cluster, proxmox }: NewMachine): Promise<string> {
  const { name, address, vmId, host, metal, nics } = node;
  const route = `that this computer reaches port ${TALOS_PORT} there`;
  if (metal)
    return `Nothing answers at ${address}. Check that the machine has booted Talos with that address, and ${route}.`;
  const isOff = await proxmox.isOff(vmId).catch(() => undefined);
  if (isOff) return `VM ${vmId} has stopped. Check that ${host} has enough memory, then run there: qm start ${vmId}`;
  const vlan = nics[0]?.vlan === undefined ? 'without a VLAN tag' : `in VLAN ${nics[0].vlan}`;
  const addressing = cluster.dhcp ? `the DHCP reservation for ${nics[0]?.mac}` : 'cluster.subnet, cluster.gateway';
  return (
    `VM ${vmId} ${isOff === false ? 'runs, but ' : ''}does not answer at ${address}, on the bridge ${nics[0]?.bridge} ${vlan}. ` +
    `Unless it is still booting, check proxmox.bridge, cluster.vlan, ${addressing} and nodes.${name}.address, and ${route}. ` +
    `To see its screen, open ${host} > ${vmId} > Console in Proxmox.` +
    (hasSingleController(node) ? ' If the boot hangs there, set proxmox.vm.scsiHardware: virtio-scsi-pci.' : '')
  );
}

/** With this controller, Talos does not find its disk on some hosts. */
function hasSingleController({ metal, vm }: NodePlan): boolean {
  return !metal && vm.scsiHardware !== 'virtio-scsi-pci' && systemDiskSlot(vm).startsWith('scsi');
}

async function wrongEndpoint(asked: NewMachine): Promise<string | undefined> {
  const { node, cluster, endpoint, accepts = acceptsConnection } = asked;
  if (node.role !== 'controlplane' || !(await accepts(node.address, API_PORT))) return undefined;
  if (await accepts(hostOf(endpoint), Number(new URL(endpoint).port || 443))) return undefined;
  const check = cluster.endpoint === undefined ? 'cluster.vip: no other device may have it' : 'cluster.endpoint';
  return `The Kubernetes API answers on the machine, but not at ${endpoint}. Check ${check}.`;
}
