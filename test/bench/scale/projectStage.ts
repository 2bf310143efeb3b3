import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { range } from 'es-toolkit/math/range';
import { stringify } from 'yaml';
import { PHASES } from '../../../driver/run/phases';
import { Random } from '../../simulation/random';
import { REPOSITORY } from '../../support/stack-files';
import { SEED } from './apiObjects';
import { folderStage, type Files, type Stage } from './stage';

const STACK = 'bench';
const NODES_ON_HOST = 10;
const DOCUMENTS_IN_FILE = 5;
/** A timer runs each hour, and a release comes each week. */
const RUNS_FOR_ROLLOUT = 168;

/** A project without a cluster: a stack file, its patch files and the event logs of its runs. */
export function projectStage({ nodes = 6, patches = 5, runs = 1 }): Stage {
  const random = new Random(SEED);
  const names = range(nodes).map((index) => `${index < 3 ? 'ctrl' : 'work'}-${index}`);
  const patchFiles = Object.fromEntries(
    range(0, patches, DOCUMENTS_IN_FILE).map((first) => [
      `patches/${first}.yaml`,
      range(first, first + DOCUMENTS_IN_FILE)
        .map((index) => stringify(patch(index, random)))
        .join('---\n'),
    ]),
  );
  const files = {
    'Pulumi.yaml': readFileSync(join(REPOSITORY, 'Pulumi.yaml'), 'utf8'),
    [`Pulumi.${STACK}.yaml`]: stackFile(names, Object.keys(patchFiles), random),
    ...patchFiles,
    ...eventLogs(runs, names, random),
  };
  return folderStage(files, () => ({ PULUMI_STACK: STACK }));
}

function patch(index: number, random: Random): object {
  const name = `entry-${index}`;
  const address = `198.19.${index >> 7}.${1 + (index & 127)}`;
  return random.pick([
    { machine: { sysctls: { [`net.ipv4.conf.eth${index}.rp_filter`]: '2' } } },
    { machine: { nodeAnnotations: { [`example.test/${name}`]: address } } },
    { machine: { files: [{ op: 'create', path: `/var/etc/${name}`, content: `${address}\n`.repeat(20) }] } },
    { machine: { kubelet: { extraMounts: [{ source: `/var/${name}`, destination: `/var/${name}`, type: 'bind' }] } } },
    { apiVersion: 'v1alpha1', kind: 'StaticHostConfig', name: address, hostnames: [name] },
    {
      apiVersion: 'v1alpha1',
      kind: 'RegistryMirrorConfig',
      name: `${name}.test`,
      endpoints: [{ url: `https://${address}` }],
    },
  ]);
}

function stackFile(names: string[], patchFiles: string[], random: Random): string {
  const hosts = range(Math.ceil(names.length / NODES_ON_HOST)).map((index) => `host-${index}`);
  const node = (name: string, index: number): object => ({
    role: index < 3 ? 'controlplane' : 'worker',
    vmId: 1000 + index,
    host: hosts[index % hosts.length],
    address: `198.18.${1 + (index >> 7)}.${1 + (index & 127)}`,
    ...(random.chance(0.5) && { labels: { 'example.test/rack': `rack-${random.below(4)}` } }),
    ...(random.chance(0.3) && { hardware: { memory: 8192 } }),
    ...(random.chance(0.2) && { patches: [{ machine: { nodeAnnotations: { 'example.test/name': name } } }] }),
  });
  const hardware = { cores: 2, memory: 4096, disk: 40 };
  const sections = {
    cluster: { name: STACK, vip: '198.18.0.9', subnet: '198.18.0.0/16', gateway: '198.18.0.1' },
    proxmox: {
      endpoint: 'https://127.0.0.1:9',
      hosts: hosts.map((name) => ({
        name,
        memory: 131072,
        cores: 64,
        bridges: ['vmbr0'],
        storages: ['local', 'tank'],
      })),
      storage: 'tank',
      templateIds: { a: 90000, b: 95000 },
    },
    talos: { extensions: { standard: ['siderolabs/qemu-guest-agent'] }, patches: { cluster: patchFiles } },
    releases: { a: { talos: 'v1.13.9', kubernetes: 'v1.36.3' } },
    roles: { controlplane: hardware, worker: hardware },
    nodes: Object.fromEntries(names.map((name, index) => [name, node(name, index)])),
  };
  const config = Object.fromEntries(Object.entries(sections).map(([key, value]) => [`prox-ops:${key}`, value]));
  return stringify({ config }, { aliasDuplicateObjects: false });
}

/** The last run is a rollout of all nodes. */
function eventLogs(runs: number, names: string[], random: Random): Files {
  const actor = { name: 'owner', source: 'login', user: 'owner', host: 'laptop', pid: 1 };
  return Object.fromEntries(
    range(runs).map((before) => {
      const timeOf = (second: number): string => new Date(Date.UTC(2026, 0, 1, -before, 0, second)).toISOString();
      const run = `${timeOf(0).slice(0, 19).replaceAll(/[-:]/g, '')}-0123abcd`;
      const rolls = before % RUNS_FOR_ROLLOUT === 0;
      const events = [
        { type: 'run.opened', command: 'roll', stack: STACK, actor, arguments: [], options: {} },
        ...(rolls ? rollout(run, names, random) : []),
        { type: 'run.finished', outcome: rolls ? 'done' : 'nothing to do', ms: 1000, exitCode: 0 },
      ];
      const lines = events.map((event, second) => `${JSON.stringify({ v: 1, run, at: timeOf(second), ...event })}\n`);
      return [`.prox-ops/runs/${run}.jsonl`, lines.join('')];
    }),
  );
}

function rollout(runId: string, names: string[], random: Random): object[] {
  const release = { from: 'v1.13.8', to: 'v1.13.9' };
  const nodes = names.map((name) => ({ name, role: 'worker', ...release }));
  const ofNode = (node: string, index: number): object[] => [
    { type: 'node.started', node, index, of: names.length, ...release },
    ...PHASES.flatMap((phase) => [
      { type: 'phase.started', node, phase },
      ...range(random.below(6)).map((step) => ({ type: 'progress', node, message: `Waiting for step ${step}.` })),
      { type: 'phase.finished', node, phase, ms: 4000 },
    ]),
    { type: 'node.finished', node, outcome: 'replaced', ms: 60_000 },
  ];
  return [
    { type: 'run.started', runId, command: 'roll', stack: STACK, holder: 'owner', nodes },
    ...names.flatMap(ofNode),
  ];
}
