import { existsSync } from 'node:fs';
import type { Kubernetes } from '@prox-ops/operations/clients/kubernetes';
import type { Session } from '@prox-ops/operations/clients/session';
import { snapshotForNextVm } from '@prox-ops/operations/etcd/onlyControlPlane';
import type { ClusterAccess, Settings } from '@prox-ops/operations/runtime/contract/contract';
import { stepSettings } from '@prox-ops/operations/runtime/contract/settings';
import { resolve } from 'node:path';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { linstorAccess } from '../../../config/addOns/linstorAccess';
import { bootNeeds } from '../../../config/machines/bootNeeds';
import { planCluster, targetOf } from '../../../config/plan';
import type { StackConfig } from '../../../config/schema';
import { pastedToken, PROXMOX_TOKEN } from '../../../config/values/secretKeys';
import { CommandError } from '../../run/exit';
import { expiredOn, warnOfExpiry } from './expiry';
import { decryptedConfig, decryptedOutputs } from './stackSecrets';
import type { ReadableStack } from '../state/directRead';
import { secrets } from '../../run/secretFilter';
import { portsOr } from '../../stack/ports';
import { clusterPorts } from './ports';
import { hasProxmox } from '../../../config/nodes/metal';
import { stackConfig } from '../../stack/stackFile';
import { snapshotFolder } from '@prox-ops/operations/runtime/files/privateFolder';
import { savedTokenRemedy } from '../../../config/run/savedAccess';

/** The Proxmox API token: from the stack's secrets, or from the variable that the provider reads. A cluster without VMs needs none. */
export async function proxmoxToken(stack: ReadableStack): Promise<string> {
  const configured = (await decryptedConfig(stack))['prox-ops:proxmoxToken']?.value;
  const token = pastedToken(configured ?? process.env.PROXMOX_VE_API_TOKEN ?? '');
  if (token === '' && !(await stackConfig(stack).then(hasProxmox, () => true))) return '';
  if (token === '')
    throw new CommandError(
      'There is no API token for Proxmox. ' +
        savedTokenRemedy(
          stack.workspace.workDir,
          stack.name,
          'Set the secret prox-ops:proxmoxToken or PROXMOX_VE_API_TOKEN.',
        ),
    );
  secrets.addToken(token);
  if (PROXMOX_TOKEN.test(token)) return token;
  const place = configured === undefined ? 'PROXMOX_VE_API_TOKEN' : 'The secret prox-ops:proxmoxToken';
  throw new CommandError(`${place}: expected USER@REALM!ID=SECRET, as Proxmox showed them, found another form.`);
}

/**
 * An administrator's talosconfig. It exists before Kubernetes runs. Never print it: it is a secret.
 * @throws CommandError while the stack has no Talos secrets.
 */
export async function talosAccess(stack: ReadableStack): Promise<string> {
  const talosconfig = (await decryptedOutputs(stack)).talosconfig;
  if (typeof talosconfig !== 'string') throw new CommandError('The stack has no talosconfig yet.');
  secrets.addDocument(talosconfig);
  return talosconfig;
}

/** The settings of the lifecycle steps. The engine runs them in the program's directory, which may not be the stack's. */
export function settingsOfSteps(stack: ReadableStack, config: StackConfig): Settings {
  const snapshotDirectory = snapshotFolder(stack.workspace.workDir, config.rollout.snapshotDirectory);
  const hasCommand = config.rollout.checks.some(({ command }) => command !== undefined);
  return {
    ...stepSettings(config),
    snapshotDirectory,
    bootNeeds: bootNeeds(config),
    ...(hasCommand && { checkDirectory: resolve(stack.workspace.workDir) }),
  };
}

/**
 * The snapshot of an interrupted replacement of the only control plane, whose etcd is not restored yet. Until then, the
 * Kubernetes API may not answer. Undefined if there is none.
 */
export function savedEtcd(stack: ReadableStack, config: StackConfig): string | undefined {
  const { first } = planCluster(config);
  const settings = settingsOfSteps(stack, config);
  const file = snapshotForNextVm({ node: targetOf(first), access: { clusterName: config.cluster.name }, settings });
  return existsSync(file) ? file : undefined;
}

const notBuilt = (): string =>
  `The stack has no kubeconfig and talosconfig yet. To build the cluster, or to finish its adoption: ${proxOps('up')}\nIf that is done, check that index.ts exports both.`;

const accessPorts = portsOr({ readAccess });
export type AccessPorts = ReturnType<typeof accessPorts>;

/** Addresses and credentials of the cluster, from the stack's outputs. Never print them. */
export function clusterAccess(stack: ReadableStack, config: StackConfig): Promise<ClusterAccess> {
  return accessPorts(stack).readAccess(stack, config);
}

async function readAccess(stack: ReadableStack, config: StackConfig): Promise<ClusterAccess> {
  const [{ kubeconfig, talosconfig }] = await Promise.all([decryptedOutputs(stack), decryptedConfig(stack)]);
  if (typeof kubeconfig !== 'string' || typeof talosconfig !== 'string') throw new CommandError(notBuilt());
  // Afterwards the diagnosis says it, which knows whether the clock is right and whether the cluster must start first.
  if (expiredOn({ kubeconfig, talosconfig }) === undefined) warnOfExpiry({ kubeconfig, talosconfig });
  secrets.addDocument(kubeconfig);
  secrets.addDocument(talosconfig);
  const { linstor } = config;
  return {
    clusterName: config.cluster.name,
    kubeconfig,
    talosconfig,
    controlPlanes: planCluster(config).controlPlanes.map((node) => node.address),
    proxmoxEndpoint: config.proxmox.endpoint,
    proxmoxToken: await proxmoxToken(stack),
    ...(linstor && { linstor: linstorAccess(linstor) }),
    ...(savedEtcd(stack, config) !== undefined && { down: true }),
  };
}

export async function connectCluster(stack: ReadableStack, config: StackConfig): Promise<Session> {
  const { deps, clock } = clusterPorts(stack);
  return deps.connect(await clusterAccess(stack, config), clock);
}

/** For a cluster that may be gone: a request that fails is not repeated. */
export function connectWithoutRetries(stack: ReadableStack, access: ClusterAccess): Promise<Session> {
  const { deps, clock } = clusterPorts(stack);
  return deps.connect(access, clock, { patient: false });
}

export async function connectKubernetes(stack: ReadableStack, config: StackConfig): Promise<Kubernetes> {
  return (await connectCluster(stack, config)).kubernetes;
}
