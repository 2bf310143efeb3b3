import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { readBundle } from '../../driver/features/secrets/bundle';
import { seedResources } from '../../lab/linstor/index';
import { completeSync } from '../../lab/linstor/model/sync';
import type { EngineLab } from './engine-lab';
import { eventsOf } from './run-events';

const run = promisify(execFile);

/** Paths of the administrators' credentials. */
export interface Credentials {
  kubeconfig: string;
  talosconfig: string;
}

/** Resolves when all workloads run and the safety monitor is armed, which happens after each build of the cluster. */
export function armedAgain({ lab: { monitor } }: EngineLab): Promise<void> {
  if (monitor.armed) return Promise.resolve();
  const arm = monitor.arm.bind(monitor);
  return new Promise((resolve) => {
    monitor.arm = (plan) => {
      arm(plan);
      monitor.arm = arm;
      resolve();
    };
  });
}

/** Runs a command that builds the cluster, and waits until every workload runs. @returns its output */
export async function buildCluster(engine: EngineLab, ...command: string[]): Promise<string> {
  const armed = armedAgain(engine);
  const { code, output } = await engine.proxOps(...command);
  assert.equal(code, 0, output);
  await armed;
  return output;
}

/** Writes the credentials of `pulumi stack output` to files. */
export async function exportCredentials(engine: EngineLab): Promise<Credentials> {
  const files = { kubeconfig: join(engine.project, 'kubeconfig'), talosconfig: join(engine.project, 'talosconfig') };
  for (const [output, file] of Object.entries(files)) {
    const { stdout } = await engine.pulumi(['stack', 'output', output, '--show-secrets']);
    writeFileSync(file, stdout, { mode: 0o600 });
  }
  return files;
}

/** Runs the real kubectl. @returns its output */
export async function kubectl(engine: EngineLab, { kubeconfig }: Credentials, ...args: string[]): Promise<string> {
  const options = { env: engine.lab.processEnvironment() };
  return (await run('kubectl', ['--kubeconfig', kubeconfig, ...args], options)).stdout.trim();
}

/** Asserts that kubectl lists all nodes and talosctl all etcd members with these credentials. */
export async function assertCredentialsWork(
  engine: EngineLab,
  credentials: Credentials,
  nodes: string[],
): Promise<void> {
  const found = await kubectl(engine, credentials, 'get', 'nodes', '-o', 'name');
  assert.deepEqual(found.split('\n').sort(), nodes.map((name) => `node/${name}`).sort());
  const { machines } = engine.lab.status();
  const [first] = machines.filter(({ role }) => role === 'controlplane');
  const arguments_ = ['--talosconfig', credentials.talosconfig, 'etcd', 'members', '--nodes', first?.address ?? ''];
  const members = await run('talosctl', arguments_, { env: engine.lab.processEnvironment() });
  for (const name of nodes.filter((node) => node.includes('ctrl'))) assert.match(members.stdout, new RegExp(name));
}

/** @param copy path of a copy of the Talos secrets. */
export function assertNoSecretIn(text: string, copy: string): void {
  const read = readBundle(readFileSync(copy, 'utf8'));
  assert.ok('bundle' in read);
  const { cluster, secrets, trustdinfo, certs } = read.bundle;
  const keys = Object.values(certs).map(({ key }) => key);
  for (const secret of [cluster.secret, secrets.bootstraptoken, trustdinfo.token, ...keys])
    assert.equal(text.includes(secret), false);
}

/** Does what `drbdadm primary --force` does to volumes whose best replica is Outdated, as docs/backup.md describes. */
export function acceptOutdated({ lab }: EngineLab): void {
  const { linstor } = lab.parts;
  for (const { replicas } of linstor.model.cluster.definitions.values()) {
    const all = [...replicas.values()];
    const outdated = all.find(({ disk }) => disk === 'Outdated');
    if (outdated && !all.some(({ disk }) => disk === 'UpToDate')) completeSync(outdated);
  }
  linstor.refresh();
}

/** Deletes and recreates lost volumes through LINSTOR's API, as docs/backup.md describes. @returns their names */
export async function recreateVolumes({ lab }: EngineLab): Promise<string[]> {
  const { linstor } = lab.parts;
  const definitions = [...linstor.model.cluster.definitions.values()];
  const lost = definitions.filter(({ replicas }) => ![...replicas.values()].some(({ disk }) => disk === 'UpToDate'));
  for (const { name } of lost) {
    const url = `${lab.world.network.linstorUrl}/v1/resource-definitions/${name}`;
    const { status } = await fetch(url, { method: 'DELETE' });
    assert.equal(status, 200);
  }
  const specs = lost.map(({ name, volumes }) => {
    const kib = volumes.reduce((sum, { size }) => sum + size, 0);
    return { name, sizeGib: kib / 1024 / 1024, placeCount: 2 as const };
  });
  seedResources(linstor, specs);
  return lost.map(({ name }) => name);
}

/** Deletes the data disks of these nodes by hand, as if their host was lost. Destroy the cluster first. */
export function loseDataDisks({ lab }: EngineLab, nodes: string[]): void {
  const { site, byHand } = lab.parts.proxmox;
  const owners = nodes.map((node) => `${node}-data`);
  const lost = site.vms.all().filter(({ config }) => owners.includes(config['name'] ?? ''));
  assert.notDeepEqual(lost, []);
  for (const { vmid } of lost) byHand.remove(vmid);
}

/** How long each stage of a run took, from its JSON events. */
export function stagesOf(finished: { stdout: string }): { stage: string; ms: number }[] {
  return eventsOf(finished).flatMap((event) =>
    event.type === 'stage.finished' ? { stage: event.stage, ms: event.ms } : [],
  );
}
