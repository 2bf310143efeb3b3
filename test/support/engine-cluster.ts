import assert from 'node:assert/strict';
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { CoreV1Api, KubeConfig } from '@kubernetes/client-node';
import { type Document, parseDocument } from 'yaml';
import type { RunEvent } from '../../driver/run/events';
import type { Phase } from '../../driver/run/phases';
import type { WorldEvent } from '../../lab/world/events';
import type { VirtualDisk } from '../../lab/world/world';
import type { EngineLab, Finished } from './engine-lab';
import { phaseOf, untilEvent } from './run-events';
import { production } from './stack-files';

/** All VMs without the owners of data disks, which outlive nodes and clusters. */
export function clusterVms({ lab }: EngineLab) {
  return lab.status().vms.filter(({ name }) => !/-data(\d*|-[a-z]+\d+)$/.test(name));
}

/** Generation of each node's VM. A replaced VM has a new one. */
export function generations(engine: EngineLab): Record<string, number> {
  const { lab } = engine;
  const vms = clusterVms(engine).filter((vm) => !vm.template);
  return Object.fromEntries(vms.map((vm) => [vm.name, lab.parts.proxmox.hardware(vm.vmid)?.generation ?? 0]));
}

/** Talos version of each machine. */
export function talosVersions({ lab }: EngineLab): Record<string, string> {
  return Object.fromEntries(lab.status().machines.map((machine) => [machine.node, machine.talos]));
}

/** Makes a Talos release the active one with `prox-ops release`. */
export async function release(engine: EngineLab, talos: string): Promise<void> {
  await engine.exits(0, 'release', talos);
}

/** Edits the stack file. @param edit gets the document and the path of the nodes */
export function editStack(
  { stackFile }: Pick<EngineLab, 'stackFile'>,
  edit: (document: Document, nodes: string[]) => void,
): void {
  const document = parseDocument(readFileSync(stackFile, 'utf8'));
  edit(document, ['config', 'prox-ops:nodes']);
  writeFileSync(stackFile, document.toString({ lineWidth: 0 }));
}

/** Puts the system disks and templates of a host on another storage. */
export function setHostStorage(engine: EngineLab, host: string, storage: string): void {
  const index = production().proxmox.hosts.findIndex(({ name }) => name === host);
  editStack(engine, (document) => document.setIn(['config', 'prox-ops:proxmox', 'hosts', index, 'storage'], storage));
}

/**
 * Plans the node's VM on another host. Its data disk is on local storage and cannot follow, so its replicas must be moved
 * away first. @returns a function that takes this back.
 */
export function planMove(engine: EngineLab, node: string): () => void {
  const home = engine.lab.status().vms.find(({ name }) => name === node)?.host;
  const to = (host?: string): void =>
    editStack(engine, (document, nodes) => {
      document.setIn([...nodes, node, 'host'], host);
    });
  to(['baldar', 'odin'].find((host) => host !== home));
  return () => to(home);
}

export async function cordoned(engine: EngineLab, node: string): Promise<boolean> {
  const found = await (await coreApi(engine)).readNode({ name: node });
  return found.spec?.unschedulable === true;
}

/** Waits until Kubernetes reports the nodes as unknown. Before that, their kubelets could just be slow. */
export async function untilUnknown(engine: EngineLab, ...nodes: string[]): Promise<void> {
  const kubeconfig = join(engine.project, 'kubeconfig');
  writeFileSync(kubeconfig, await engine.lab.parts.kubernetes.adminKubeconfig(), { mode: 0o600 });
  const wait = ['wait', '--for=condition=Ready=Unknown', ...nodes.map((node) => `node/${node}`), '--timeout=120s'];
  // The VIP may be moving to another control plane.
  for (let left = 30; ; left--) {
    const { code, output } = await engine.runWith({}, 'kubectl', '--kubeconfig', kubeconfig, ...wait);
    if (code === 0) break;
    assert.ok(left > 0, output);
    await sleep(2_000);
  }
  rmSync(kubeconfig);
}

/** Sorted names of all nodes in Kubernetes. */
export async function registered(engine: EngineLab): Promise<string[]> {
  const { items } = await (await coreApi(engine)).listNode();
  return items.flatMap(({ metadata }) => metadata?.name ?? []).sort();
}

/** UIDs of objects of many kinds, by kind, namespace and name. */
export async function objectIds(engine: EngineLab): Promise<Record<string, string>> {
  const core = await coreApi(engine);
  const lists = await Promise.all([
    core.listNamespace(),
    core.listNode(),
    core.listPersistentVolume(),
    core.listPersistentVolumeClaimForAllNamespaces(),
    core.listSecretForAllNamespaces(),
    core.listConfigMapForAllNamespaces(),
    core.listServiceForAllNamespaces(),
    // The pods of the network are replaced after etcd is restored.
    core.listPodForAllNamespaces({ fieldSelector: 'spec.nodeName=k8s-work-1,metadata.namespace!=kube-system' }),
  ]);
  const objects = lists.flatMap(({ kind = '', items }) => items.map(({ metadata }) => ({ kind, ...metadata })));
  return Object.fromEntries(
    objects.map(({ kind, namespace = '', name = '', uid = '' }) => [`${kind} ${namespace}/${name}`, uid]),
  );
}

/** Names of the nodes that run pods of a workload. */
export async function nodesOf(engine: EngineLab, namespace: string, workload: string): Promise<string[]> {
  const labelSelector = `app.kubernetes.io/name=${workload}`;
  const { items } = await (await coreApi(engine)).listNamespacedPod({ namespace, labelSelector });
  return items.flatMap(({ spec }) => spec?.nodeName ?? []).sort();
}

/** Creates a pod without a controller on the node. */
export async function runPod(engine: EngineLab, name: string, node: string): Promise<void> {
  const containers = [{ name, image: 'docker.io/library/busybox:1.37' }];
  const spec = { nodeName: node, containers };
  await (await coreApi(engine)).createNamespacedPod({ namespace: 'default', body: { metadata: { name }, spec } });
}

export async function coreApi({ lab }: EngineLab): Promise<CoreV1Api> {
  const config = new KubeConfig();
  config.loadFromString(await lab.parts.kubernetes.adminKubeconfig());
  return config.makeApiClient(CoreV1Api);
}

/** Resolves when the child's output matches; fails when it ends without a match. */
export async function waitForOutput(child: ChildProcess, pattern: RegExp): Promise<void> {
  let text = '';
  const ended = once(child, 'close').then(() => assert.fail(`ended without ${String(pattern)}:\n${text}`));
  while (!pattern.test(text)) {
    assert.ok(child.stdout);
    const [chunk] = (await Promise.race([once(child.stdout, 'data'), ended])) as [Buffer];
    text += chunk.toString();
  }
}

/** Starts `prox-ops ARGS --json`, and resolves when it reports the event. */
export async function runUntil(engine: EngineLab, event: Partial<RunEvent>, ...args: string[]) {
  const driver = engine.begin(...args, '--json');
  const finished = engine.finished(driver);
  await untilEvent(driver, event);
  return { driver, finished };
}

/** The same, and then kills it. */
export async function killAt(...how: Parameters<typeof runUntil>): Promise<Finished> {
  const { driver, finished } = await runUntil(...how);
  powerCut(driver);
  return finished;
}

/** Kills a run at the first event of the lab that `isCut` accepts. Fails if the run ends before that. */
export async function killAtEvent(engine: EngineLab, run: ChildProcess, isCut: (event: WorldEvent) => boolean) {
  const stop = engine.lab.world.events.subscribe((event) => isCut(event) && powerCut(run));
  const { signal, output } = await engine.finished(run).finally(stop);
  assert.equal(signal, 'SIGKILL', output);
}

/** Starts `prox-ops ARGS`, and kills it when the lab has seen this happen to a node. */
export function killAfter(engine: EngineLab, type: 'vm.started' | 'vm.deleted', ...args: string[]) {
  return killAtEvent(engine, engine.begin(...args), (event) => event.type === type && /^k8s-\w+-\d+$/.test(event.name));
}

/** Starts a roll of one node and resolves when it reaches the phase. */
export function rollAt(engine: EngineLab, node: string, phase: Phase, ...flags: string[]) {
  return runUntil(engine, phaseOf(node, phase), 'roll', '--yes', ...flags, '--nodes', node);
}

/** Sets a key of the stack file, such as `nodes.k8s-work-1.tags`, or deletes it. */
export function setKey(engine: Pick<EngineLab, 'stackFile'>, key: string, value: unknown): void {
  const path = ['config', ...`prox-ops:${key}`.split('.')];
  editStack(engine, (document) =>
    value === undefined ? document.deleteIn(path) : document.setIn(path, document.createNode(value)),
  );
}

/** Runs `act`, and then puts the stack file back. */
export function withEdits<T>({ stackFile }: EngineLab, act: () => Promise<T>): Promise<T> {
  const text = readFileSync(stackFile, 'utf8');
  return act().finally(() => writeFileSync(stackFile, text));
}

/** Kills a process and its descendants with SIGKILL, as a power cut would. */
export function powerCut(child: ChildProcess): void {
  signalFamily(child, 'SIGKILL');
}

/** Ids of a process and its descendants, parents first. */
export function familyOf(child: ChildProcess): number[] {
  assert.ok(child.pid);
  const family = [child.pid];
  const parents = parentsOfAll();
  for (const pid of family) family.push(...parents.filter(([, parent]) => parent === pid).map(([own]) => own));
  return family;
}

/** Sends a signal to a process and its descendants. */
export function signalFamily(child: ChildProcess, signal: NodeJS.Signals): void {
  for (const pid of familyOf(child).reverse()) {
    try {
      process.kill(pid, signal);
    } catch {
      // Ended meanwhile.
    }
  }
}

/** Command lines of running dynamic provider hosts that this lab's engines started. */
export function providerHosts({ lab }: EngineLab): string[] {
  const home = `PULUMI_HOME=${lab.processEnvironment()['PULUMI_HOME'] ?? ''}`;
  return parentsOfAll().flatMap(([pid]) => {
    try {
      const [environment, command] = ['environ', 'cmdline'].map((file) =>
        readFileSync(`/proc/${pid}/${file}`, 'utf8').split('\0'),
      );
      const ours =
        environment?.includes(home) && command?.some((word) => word.endsWith('pulumi-resource-pulumi-nodejs'));
      return ours ? [`${pid}: ${command?.join(' ')}`] : [];
    } catch {
      // Ended meanwhile.
      return [];
    }
  });
}

/** Every process and its parent. */
function parentsOfAll(): [pid: number, parent: number][] {
  return readdirSync('/proc')
    .filter((name) => /^\d+$/.test(name))
    .flatMap((name): [number, number][] => {
      try {
        const stat = readFileSync(`/proc/${name}/stat`, 'utf8');
        return [[Number(name), Number(stat.slice(stat.lastIndexOf(')') + 2).split(' ')[1])]];
      } catch {
        return [];
      }
    });
}

/** The first data disk of the node's VM. */
export function dataDisk(engine: EngineLab, node: string): VirtualDisk {
  const vm = engine.lab.status().vms.find(({ name }) => name === node);
  const disk = engine.lab.parts.proxmox.hardware(vm?.vmid ?? 0)?.disks.find(({ slot }) => slot === 'scsi1');
  assert.ok(disk, `${node} has no data disk`);
  return disk;
}
