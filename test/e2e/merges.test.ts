import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { parse, parseAllDocuments } from 'yaml';
import { openingsFrom } from '../../config/releases/windows';
import { generatedFiles } from '../../driver/features/automation/ci/init/files';
import { runEvents, runIds } from '../../driver/run/eventLog';
import { AUTOMATION } from '../components/support/automation';
import { release, setKey, talosVersions } from '../support/engine-cluster';
import { EngineLab, type Finished } from '../support/engine-lab';
import { REPOSITORY } from '../support/stack-files';
import { expressions, type Workflow } from '../support/workflows';

const [CONTROL_PLANE, WORKER] = ['k8s-ctrl-1', 'k8s-work-1'];
const EXTENSIONS = ['siderolabs/drbd', 'siderolabs/qemu-guest-agent'];
const HOUR = 3_600_000;

/** Takes what the way stores when it is set up. @returns what it does in the present hour. */
type Way = (engine: EngineLab) => Promise<() => Promise<Finished>>;

const timer: Way = async (engine) => {
  const manual = readFileSync(join(REPOSITORY, 'docs/automation.md'), 'utf8');
  const [, command = ''] = /^ExecStart=\S+ (.*)$/m.exec(manual) ?? [];
  return () => engine.proxOps(...command.split(' '));
};

const gitHub: Way = async (engine) => {
  const site = { root: '/', folder: '.', repository: 'you/home', branch: 'main', stack: 'lab', runner: 'prox-ops' };
  const bucket = { url: undefined, region: 'eu-central-1', endpoint: undefined };
  const files = generatedFiles({ ...site, stackFile: 'Pulumi.lab.yaml', bucket, hasStateCa: false });
  const { jobs } = parse(Object.entries(files).find(([path]) => path.endsWith('-rollout.yaml'))![1]) as Workflow;
  const { run = '', env = {} } = jobs.roll!.steps.find(({ id }) => id === 'roll')!;
  const evaluate = await expressions();
  const inputs = Object.entries(env)
    .filter(([name]) => name.startsWith('ROLL_'))
    .map(([name, text]) => [name, evaluate.text(text, { github: { event_name: 'schedule' }, inputs: {} })]);
  return () => engine.proxOpsWith(Object.fromEntries(inputs), ...run.split(' ').slice(2));
};

/** The objects stay as they were before all merges. */
const argo: Way = async (engine) => {
  const objects = parseAllDocuments((await engine.proxOps('templates')).stdout).map((one) => one.toJS());
  const [schedule, template] = ['CronWorkflow', 'WorkflowTemplate'].map(
    (kind) => objects.find((one) => one?.kind === kind).spec,
  );
  const named = (name: string) => template.templates.find((one: { name: string }) => one.name === name);
  const [[step]] = named(schedule.workflowSpec.entrypoint).steps;
  const values: { name: string; value: string }[] = [...template.arguments.parameters, ...step.arguments.parameters];
  const filled = (text: string): string =>
    text
      .replaceAll(/\{\{[\w.]*\.(\w+)\}\}/g, (_, key) => values.find(({ name }) => name === key)?.value ?? key)
      .replace('/work/', `${engine.project}/.prox-ops/`);
  const { args, env } = named(step.template).container;
  const PROX_OPS_CLUSTER = filled(env.find(({ name }: { name: string }) => name === 'PROX_OPS_CLUSTER').value);
  return () => {
    const ticks = schedule.schedules.map((cron: string) => ({ cron, duration: 60, timeZone: schedule.timezone }));
    assert.ok(openingsFrom(ticks, Date.now())[0]!.start <= Date.now() + HOUR, 'Argo starts no run in this hour');
    return engine.proxOpsWith({ PROX_OPS_CLUSTER }, ...args.slice(1).map(filled));
  };
};

const WAYS = { 'a timer': timer, GitHub: gitHub, Argo: argo };

/** Each test continues the one before. */
describe('merges', () => {
  let engine: EngineLab;
  const ticks = new Map<string, () => Promise<Finished>>();
  let tick: () => Promise<Finished>;
  let server: Server;
  const moods: string[] = [];

  /** It opens that many hours from now, for four hours. */
  function moveWindow(hours: number): void {
    const cron = `0 ${(new Date().getUTCHours() + hours) % 24} * * *`;
    setKey(engine, 'rollout.windows', [{ cron, duration: '4h', timeZone: 'UTC' }]);
  }

  /** Runs once. @returns the nodes that it has changed, and why it was blocked. */
  async function ends(exitCode: number): Promise<string[]> {
    const earlier = await runIds(engine.project);
    const { code, output } = await tick();
    assert.equal(code, exitCode, output);
    const run = (await runIds(engine.project)).find((id) => !earlier.includes(id));
    const results = (run === undefined ? [] : await runEvents(engine.project, run)).flatMap((event) => {
      if (event.type === 'preflight') return event.blockers.map(({ topic }) => topic);
      return event.type === 'node.finished' ? [event.node] : [];
    });
    return [...new Set(results)];
  }

  async function reaches(...nodes: string[]): Promise<void> {
    assert.deepEqual(await ends(0), nodes);
    assert.deepEqual(JSON.parse((await engine.proxOps('status', '--json')).stdout).differences, []);
  }

  before(async () => {
    const linstor = { placeCount: 1, guardEnabled: false };
    const rollout = { healthPasses: 1 };
    engine = await EngineLab.start({ base: 201, nodes: [CONTROL_PLANE, WORKER], rollout, linstor });
    server = createServer((request, response) => {
      void json(request).then((body) => response.end(String(moods.push((body as { mood: string }).mood))));
    });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    setKey(engine, 'releases.a', { talos: 'v1.14.6', kubernetes: 'v1.36.3' });
    setKey(engine, 'talos.extensions.work', EXTENSIONS);
    setKey(engine, 'roles.controlplane.dataDisk', 100);
    setKey(engine, 'cluster.allowSchedulingOnControlPlanes', true);
    setKey(engine, 'proxmox.templateIds.work', 9100);
    setKey(engine, `nodes.${WORKER}.variant`, 'work');
    setKey(engine, `nodes.${WORKER}.bios`, 'ovmf');
    setKey(engine, 'automation', { trigger: { ...AUTOMATION.trigger, stack: 'lab', managementCluster: true } });
    moveWindow(12);
    const policies = JSON.parse(readFileSync(join(REPOSITORY, 'policies/config.json'), 'utf8')) as object;
    const withoutGuard = JSON.stringify({ ...policies, 'no-disabled-guard': 'advisory' });
    writeFileSync(join(engine.project, 'Pulumi.lab.policies.json'), withoutGuard);
    const built = await engine.proxOps('up');
    assert.equal(built.code, 0, built.output);
    engine.environment.PROX_OPS_WEBHOOK = `http://127.0.0.1:${(server.address() as AddressInfo).port}/`;
    for (const [name, way] of Object.entries(WAYS)) ticks.set(name, await way(engine));
  });

  after(async () => {
    server?.close();
    await engine?.close();
  });

  /** A test in which the command of this way runs. */
  function by(way: keyof typeof WAYS, title: string, test: () => Promise<void>): void {
    it(`${title}, with the command that ${way} runs`, () => {
      tick = ticks.get(way)!;
      return test();
    });
  }

  // What a way has stored must not decide: neither the window nor the guard.
  for (const [index, way] of (['a timer', 'GitHub', 'Argo'] as const).entries()) {
    by(way, 'a patch waits for its window, in silence', async () => {
      moods.length = 0;
      moveWindow(12);
      setKey(engine, `nodes.${WORKER}.patches`, [{ machine: { sysctls: { 'vm.swappiness': `1${index}` } } }]);
      assert.deepEqual([await ends(0), moods], [[], []]);
    });

    by(way, 'a moved window opens at its new time, and applies the patch', async () => {
      moveWindow(0);
      await reaches(WORKER);
    });
  }

  for (const way of ['a timer', 'GitHub', 'Argo'] as const)
    by(way, 'a guard that is switched on stops the next change', async () => {
      setKey(engine, 'linstor.guardEnabled', true);
      setKey(engine, 'roles.worker.memory', 40_960);
      engine.lab.faults.set('linstor-unreachable');
      assert.ok((await ends(2)).includes('reachability'));
      engine.lab.faults.clear();
    });

  // From here on the planner decides, so each change needs only one way.
  by('a timer', 'a broken stack file is reported once', async () => {
    moods.length = 0;
    setKey(engine, 'rollout.drainTimout', 1);
    for (const hour of [1, 2]) assert.notEqual((await tick()).code, 0, `hour ${hour}`);
    assert.deepEqual(moods, ['bad']);
    setKey(engine, 'rollout.drainTimout', undefined);
  });

  by('GitHub', 'more memory', () => reaches(WORKER));

  by('Argo', "a worker's extension", async () => {
    setKey(engine, 'talos.extensions.work', [...EXTENSIONS, 'siderolabs/iscsi-tools']);
    await reaches(WORKER);
  });

  by('GitHub', 'Secure Boot', async () => {
    setKey(engine, 'talos.secureBoot', { work: true });
    await reaches(WORKER);
  });

  by('Argo', 'two releases before one window', async () => {
    for (const talos of ['v1.14.7', 'v1.14.8']) await release(engine, talos);
    await reaches(CONTROL_PLANE, WORKER);
    assert.deepEqual(Object.values(talosVersions(engine)), ['v1.14.8', 'v1.14.8']);
  });

  by('a timer', 'a revert before the window changes nothing', async () => {
    moveWindow(12);
    setKey(engine, 'roles.worker.memory', 49_152);
    assert.deepEqual(await ends(0), []);
    setKey(engine, 'roles.worker.memory', 40_960);
    moveWindow(0);
    await reaches();
  });
});
