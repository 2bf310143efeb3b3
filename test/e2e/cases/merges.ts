import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { parse, parseAllDocuments } from 'yaml';
import { openingsFrom } from '../../../config/releases/windows';
import { generatedFiles } from '../../../driver/features/automation/ci/init/files';
import { runEvents, runIds } from '../../../driver/run/eventLog';
import { AUTOMATION } from '../../components/support/automation';
import { setKey } from '../../support/engine-cluster';
import type { EngineLab, Finished } from '../../support/engine-lab';
import { REPOSITORY } from '../../support/stack-files';
import { expressions, type Workflow } from '../../support/workflows';

const WORKER = 'k8s-work-2';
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

/** It opens that many hours from now, for four hours. */
function moveWindow(engine: EngineLab, hours: number): void {
  const cron = `0 ${(new Date().getUTCHours() + hours) % 24} * * *`;
  setKey(engine, 'rollout.windows', [{ cron, duration: '4h', timeZone: 'UTC' }]);
}

/** Before the build: a closed window, no guard, and a worker that can get Secure Boot. */
export function prepareMerges(engine: EngineLab): void {
  setKey(engine, 'releases.a', { talos: 'v1.14.6', kubernetes: 'v1.36.3' });
  setKey(engine, 'talos.extensions.work', ['siderolabs/drbd', 'siderolabs/qemu-guest-agent']);
  setKey(engine, 'proxmox.templateIds.work', 9100);
  setKey(engine, `nodes.${WORKER}.variant`, 'work');
  setKey(engine, `nodes.${WORKER}.bios`, 'ovmf');
  setKey(engine, 'automation', { trigger: { ...AUTOMATION.trigger, stack: 'lab', managementCluster: true } });
  setKey(engine, 'linstor.guardEnabled', false);
  moveWindow(engine, 12);
  const policies = JSON.parse(readFileSync(join(REPOSITORY, 'policies/config.json'), 'utf8')) as object;
  const withoutGuard = JSON.stringify({ ...policies, 'no-disabled-guard': 'advisory' });
  writeFileSync(join(engine.project, 'Pulumi.lab.policies.json'), withoutGuard);
}

/**
 * Needs a cluster that was built after `prepareMerges`. What a way has stored must not decide: neither the window nor the guard.
 * Each test continues the one before. Leaves the guard on, and nothing pending.
 */
export function testMerges(engine: EngineLab): void {
  describe('of merged edits', () => {
    const ticks = new Map<string, () => Promise<Finished>>();
    const moods: string[] = [];
    let tick: () => Promise<Finished>;
    let server: Server;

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

    async function reachesWorker(): Promise<void> {
      assert.deepEqual(await ends(0), [WORKER]);
      assert.deepEqual(JSON.parse(await engine.exits(0, 'status', '--json')).differences, []);
    }

    /** A test in which the command of this way runs. */
    function by(way: keyof typeof WAYS, title: string, test: () => Promise<void>): void {
      it(`${title}, with the command that ${way} runs`, () => {
        tick = ticks.get(way)!;
        return test();
      });
    }

    before(async () => {
      server = createServer((request, response) => {
        void json(request).then((body) => response.end(String(moods.push((body as { mood: string }).mood))));
      });
      await once(server.listen(0, '127.0.0.1'), 'listening');
      engine.environment.PROX_OPS_WEBHOOK = `http://127.0.0.1:${(server.address() as AddressInfo).port}/`;
      for (const [name, way] of Object.entries(WAYS)) ticks.set(name, await way(engine));
    });

    after(() => {
      delete engine.environment.PROX_OPS_WEBHOOK;
      server?.close();
    });

    for (const way of ['a timer', 'GitHub', 'Argo'] as const)
      by(way, 'a patch waits for its window, in silence', async () => {
        setKey(engine, `nodes.${WORKER}.patches`, [{ machine: { sysctls: { 'vm.swappiness': '10' } } }]);
        assert.deepEqual([await ends(0), moods], [[], []]);
      });

    for (const way of ['a timer', 'GitHub', 'Argo'] as const)
      by(way, 'a moved window opens, and a guard that is switched on stops the next change', async () => {
        moveWindow(engine, 0);
        setKey(engine, 'linstor.guardEnabled', true);
        setKey(engine, 'roles.worker.memory', 40_960);
        engine.lab.faults.set('linstor-unreachable');
        assert.ok((await ends(2).finally(() => engine.lab.faults.clear())).includes('reachability'));
      });

    by('a timer', 'a broken stack file is reported once', async () => {
      moods.length = 0;
      setKey(engine, 'rollout.drainTimout', 1);
      const codes = [(await tick()).code, (await tick()).code];
      setKey(engine, 'rollout.drainTimout', undefined);
      assert.deepEqual([codes.includes(0), moods], [false, ['bad']]);
    });

    by('a timer', 'the window applies the patch, and not an edit that was reverted before it', async () => {
      moveWindow(engine, 12);
      assert.deepEqual(await ends(0), []);
      setKey(engine, 'roles.worker.memory', 32_768);
      moveWindow(engine, 0);
      await reachesWorker();
    });

    by('GitHub', 'a worker gets more memory', async () => {
      setKey(engine, `nodes.${WORKER}.hardware`, { memory: 40_960 });
      await reachesWorker();
    });

    by('Argo', 'a worker gets Secure Boot', async () => {
      setKey(engine, 'talos.secureBoot', { work: true });
      await reachesWorker();
    });
  });
}
