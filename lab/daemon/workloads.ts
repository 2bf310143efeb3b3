import type { V1Node } from '@kubernetes/client-node';
import { Connection } from '../kubernetes/connection.js';
import { CONTROL_PLANE } from '../kubernetes/names.js';
import {
  applyWorkloads,
  shapeOf,
  type WorkloadNode,
  workloadsSettled,
  workloadVolumes,
} from '../kubernetes/workloads/index.js';
import { type LinstorController, seedResources } from '../linstor/index.js';
import type { EventLog } from '../world/events.js';
import { isSystemDisk, type Machine } from '../world/world.js';

/** Every VM has this disk. Further disks belong to LINSTOR. */
const GIB = 2 ** 30;

export interface WorkloadDependencies {
  /** Names of the nodes that make the cluster complete. */
  nodes: readonly string[];
  machine: (node: string) => Machine | undefined;
  linstor: LinstorController;
  events: EventLog;
  /** Address of the cluster's ingress. */
  outside: { address: string; port: number };
  /** The stack installs a GitOps tool (prox-ops:gitops). */
  ownGitOps: boolean;
}

/**
 * Waits until every node is Ready and every satellite online, then creates replicated volumes and workloads that use
 * them. Returns the machines once all workloads run.
 * @param kubeconfig of a lab user, whose requests are exempt from faults.
 * @throws AbortError when `signal` is aborted first.
 */
export async function installWorkloads(
  kubeconfig: string,
  dependencies: WorkloadDependencies,
  signal: AbortSignal,
): Promise<Machine[]> {
  await nodesReady(kubeconfig, dependencies.nodes, signal);
  const machines = dependencies.nodes.flatMap((node) => dependencies.machine(node) ?? []);
  await satellitesOnline(dependencies, machines, signal);
  const nodes = machines.map(workloadNode);
  const volumes = workloadVolumes(shapeOf(nodes));
  seedResources(
    dependencies.linstor,
    volumes.map(({ name, bytes }) => ({ name, sizeGib: bytes / GIB, placeCount: 2 as const })),
  );
  await applyWorkloads(kubeconfig, nodes, dependencies.outside, dependencies.ownGitOps);
  await workloadsSettled(kubeconfig, signal);
  return machines;
}

/** A control plane that runs pods counts as a worker. */
function workloadNode({ node, nodeTaints, hardware }: Machine): WorkloadNode {
  return { name: node, role: CONTROL_PLANE in nodeTaints ? 'controlplane' : 'worker', gpus: hardware.pci.length };
}

async function nodesReady(kubeconfig: string, names: readonly string[], signal: AbortSignal): Promise<void> {
  const connection = new Connection(kubeconfig);
  const missing = new Set(names);
  try {
    await until(signal, async (done) => {
      const changed = (node: V1Node): void => {
        const ready = node.status?.conditions?.some(({ type, status }) => type === 'Ready' && status === 'True');
        if (ready) missing.delete(node.metadata?.name ?? '');
        else if (names.includes(node.metadata?.name ?? '')) missing.add(node.metadata?.name ?? '');
        if (missing.size === 0) done();
      };
      await connection.follow<V1Node>('/api/v1/nodes', { changed });
    });
  } finally {
    connection.close();
  }
}

/** Waits for the satellites. Every node with a data disk runs one. */
async function satellitesOnline(
  { events }: WorkloadDependencies,
  machines: Machine[],
  signal: AbortSignal,
): Promise<void> {
  const holders = machines.filter(({ hardware }) => hardware.disks.some((disk) => !isSystemDisk(disk)));
  const missing = new Set(holders.map(({ node }) => node));
  const apply = (node: string, status: string): void => {
    if (status === 'ONLINE') missing.delete(node);
    else if (holders.some((holder) => holder.node === node)) missing.add(node);
  };
  for (const event of events.all()) if (event.type === 'linstor.node') apply(event.node, event.status);
  if (missing.size === 0) return;
  let stop = (): void => undefined;
  try {
    await until(signal, (done) => {
      stop = events.on('linstor.node', (event) => {
        apply(event.node, event.status);
        if (missing.size === 0) done();
      });
    });
  } finally {
    stop();
  }
}

/** Resolves when `begin` calls `done`. */
function until(signal: AbortSignal, begin: (done: () => void) => void | Promise<void>): Promise<void> {
  return new Promise((resolve, reject) => {
    const abort = (): void => reject(signal.reason as Error);
    if (signal.aborted) return abort();
    signal.addEventListener('abort', abort, { once: true });
    Promise.resolve(begin(resolve)).catch(reject);
  });
}
