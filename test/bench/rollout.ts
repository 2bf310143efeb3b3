import assert from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import { loadavg } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { chunk } from 'es-toolkit/array/chunk';
import { DEMO_RELEASE } from '../../lab/inventory/project';
import { FASTEST, REALISTIC, type Durations } from '../../lab/world/durations';
import { release, setHostStorage, setKey, talosVersions } from '../support/engine-cluster';
import { EngineLab } from '../support/engine-lab';
import { assertInvariants } from '../support/invariants';
import { eventsOf } from '../support/run-events';
import { production, REPOSITORY } from '../support/stack-files';
import { cpuUntilExit } from './cost';
import { USUAL_MEMORY } from './memory';
import { ratioTable, seconds, succeeded } from './report';
import { profileOf, profileTable, sum, type ProfileRow, type Strategy } from './rolloutProfile';

const FIRST_BASE = 130;
const NODES = ['k8s-ctrl-1', 'k8s-ctrl-2', 'k8s-ctrl-3', 'k8s-work-1', 'k8s-work-2', 'k8s-work-3'];
const PATCH_RELEASE = 'v1.14.9';
/** New VMs are linked clones there. */
const STORAGE = 'local-lvm';
const GOAL = 1.15;
const LOGS = join(REPOSITORY, '.prox-ops/bench');

/** Milliseconds between the starts of the rollouts, so that their previews do not share the cores. */
const HEAD_START = 60_000;

/** The longer one comes first. */
const PARTS: Record<string, Strategy> = { replaced: 'replace', 'in-place': 'in-place' };

/** A lab, and its durations, which may be changed while it runs. */
interface Cluster {
  engine: EngineLab;
  durations: Durations;
}

interface Measured {
  ms: number;
  cpu: number;
  profile: ProfileRow[];
}

/**
 * Gives six nodes a Talos patch release, with machines that take as long as real ones. Each rollout has its own lab, and all
 * run side by side, because they mostly wait.
 */
export async function rollout(asked: string[]): Promise<string> {
  const unknown = asked.filter((part) => !(part in PARTS));
  if (unknown.length > 0)
    throw new Error(`unknown part ${unknown.join(', ')}; expected one of ${Object.keys(PARTS).join(', ')}`);
  const parts = Object.entries(PARTS).filter(([name]) => asked.length === 0 || asked.includes(name));
  const clusters: Cluster[] = [];
  // Each lab adds a listener for each of its programs.
  process.setMaxListeners(0);
  try {
    for (let index = 0; index < 2 * parts.length; index++) clusters.push(await startCluster(FIRST_BASE + index));
    const pairs = chunk(clusters, 2) as [Cluster, Cluster][];
    // All labs answer from this process. On a busy machine, four builds at once make its answers too late.
    for (const pair of pairs) await Promise.all(pair.map(build));
    const reports = parts.map(async ([name, strategy], index) => {
      const pair = pairs[index]!;
      await sleep(index * HEAD_START);
      const [own, plain] = await Promise.all([withProxOps(pair[0], strategy), withScript(pair[1], strategy)]);
      return report(name, own, plain);
    });
    return [...(await Promise.all(reports)), `Load average of 15 minutes: ${loadavg()[2]?.toFixed(1)}`].join('\n');
  } finally {
    await Promise.all(clusters.map(({ engine }) => engine.close()));
  }
}

async function startCluster(base: number): Promise<Cluster> {
  // The lab reads these only when Kubernetes starts.
  const { kubelet, podStart, podStop } = REALISTIC;
  const durations = { ...FASTEST, kubelet, podStart, podStop };
  const engine = await EngineLab.start({ base, nodes: NODES, durations, rollout: { watchTime: 0, firstWatchTime: 0 } });
  return { engine, durations };
}

async function build({ engine, durations }: Cluster): Promise<void> {
  setKey(engine, 'releases.a', DEMO_RELEASE);
  for (const { name } of production().proxmox.hosts) setHostStorage(engine, name, STORAGE);
  await succeeded(engine.proxOps('up'));
  await engine.lab.armed();
  await succeeded(engine.proxOps('talosconfig', 'talosconfig'));
  await release(engine, PATCH_RELEASE);
  Object.assign(durations, REALISTIC);
  // The emulated providers ask Proxmox as seldom as the real ones.
  Object.assign(engine.environment, USUAL_MEMORY, { PROX_OPS_PLUGIN_POLL_MS: '1000' });
}

async function withProxOps({ engine }: Cluster, strategy: Strategy): Promise<Measured> {
  const began = Date.now();
  const child = engine.begin('roll', '--yes', '--json', '--strategy', strategy);
  const [finished, cpu] = await Promise.all([succeeded(engine.finished(child)), cpuUntilExit(child)]);
  const ended = Date.now();
  keepLog(`rollout-${strategy}`, finished.stdout);
  assertReleased(engine);
  await assertInvariants(engine);
  return { ms: ended - began, cpu, profile: profileOf(strategy, eventsOf(finished), began, ended) };
}

/** @returns its milliseconds. */
async function withScript({ engine }: Cluster, strategy: Strategy): Promise<number> {
  const KUBECONFIG = join(engine.project, 'kubeconfig');
  writeFileSync(KUBECONFIG, await engine.lab.parts.kubernetes.adminKubeconfig(), { mode: 0o600 });
  const { imageFactoryUrl: imageFactory, linstorUrl: linstor } = engine.lab.world.network;
  const order = { strategy, release: PATCH_RELEASE, nodes: NODES, imageFactory, linstor, storage: STORAGE };
  const script = [join(__dirname, 'plainRollout.js'), JSON.stringify(order)];
  const began = Date.now();
  const { stdout } = await succeeded(engine.runWith({ KUBECONFIG }, process.execPath, ...script));
  const ms = Date.now() - began;
  keepLog(`rollout-${strategy}-script`, stdout);
  assertReleased(engine);
  return ms;
}

function assertReleased(engine: EngineLab): void {
  assert.deepEqual(talosVersions(engine), Object.fromEntries(NODES.map((node) => [node, PATCH_RELEASE])));
}

function keepLog(name: string, lines: string): void {
  mkdirSync(LOGS, { recursive: true });
  writeFileSync(join(LOGS, `${name}.jsonl`), lines);
}

function report(name: string, { ms, cpu, profile }: Measured, script: number): string {
  const against = sum(profile.map(({ unavoidable }) => unavoidable));
  return [
    ratioTable('unavoidable', seconds, [{ what: `six nodes, ${name}`, value: ms, against, goal: GOAL }]),
    `A plain script takes ${seconds(script)}, and prox-ops ${(ms / script).toFixed(2)} times as long.`,
    `prox-ops and its programs use ${seconds(cpu)} of CPU time. Its events are in ${LOGS}.`,
    profileTable(name, profile),
  ].join('\n');
}
