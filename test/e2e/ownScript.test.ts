import assert from 'node:assert/strict';
import { appendFileSync, copyFileSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { GitSource } from '../package/gitSource';
import { cordoned, familyOf, generations, registered, talosVersions } from '../support/engine-cluster';
import { EngineLab } from '../support/engine-lab';
import { installPackage, npmIn } from '../support/installedPackage';
import { assertInvariants } from '../support/invariants';
import { assertNoChange, useLab } from '../support/lab-suite';
import { placeOnlyCopy, replicasByNode } from '../support/linstor-replicas';
import { eventsOf, phaseOf, untilEvent } from '../support/run-events';
import { REPOSITORY } from '../support/stack-files';

const BASE = 237;
const NEW = 'v1.12.4';
const ADDED = ['worker-heimdall', 'worker-odin'];
/** The monitor allows no outage of etcd, and none of a volume. */
const BUILT = ['k8s-ctrl-1', 'k8s-ctrl-2', 'k8s-ctrl-3', 'k8s-work-1', 'k8s-work-2'];
const NODES = [...BUILT, ...ADDED];
const NAS = 3000;

const OWN_VM = `
import * as proxmox from '@muhlba91/pulumi-proxmoxve';
// For a VM without a disk, the real provider reports a change of its disks in every preview.
const options = { provider: cluster.proxmoxProvider, ignoreChanges: ['disks'] };
new proxmox.VmLegacy('nas', { name: 'nas', vmId: ${NAS}, nodeName: 'odin', started: false }, options);
`;

/** Each test continues the one before. */
describe('a script in a project that has prox-ops from Git', () => {
  const engine = useLab({ base: BASE, nodes: BUILT, linstor: { placeCount: 2 } });
  let nas: unknown;
  let built: ReturnType<typeof machines>;

  /** Starts a script with this body. It prints each event, and last what it has returned or thrown. */
  function begin(body: string) {
    const script = `
      import { ClusterStack } from 'prox-ops/driver';
      import { addWorkers } from './out/workers.mjs';
      import { rollOrRevert } from './out/checkAndRevert.mjs';
      const stack = new ClusterStack();
      const onEvent = (event) => console.log(JSON.stringify(event));
      const run = { onEvent, confirm: () => true };
      const failure = (error) => ({ ...error, name: error.name, message: error.message });
      console.log('result', JSON.stringify((await (async () => { ${body} })().catch(failure)) ?? {}));`;
    writeFileSync(join(engine.project, 'script.mjs'), script);
    return engine.start(process.execPath, ['script.mjs']);
  }

  async function call(body: string) {
    const finished = await engine.finished(begin(body));
    const { code, stdout, output } = finished;
    assert.ok(code === 0 && output === stdout, output);
    const [events, lines] = [eventsOf(finished), stdout.trim().split('\n')];
    assert.equal(lines.length, events.length + 1, 'prox-ops has printed something');
    return { result: JSON.parse(lines.at(-1)!.replace('result ', '')), events };
  }

  async function succeeds(body: string) {
    const called = await call(body);
    assert.equal(called.result.name, undefined, called.result.message);
    return called;
  }

  const nasNow = () => structuredClone(engine.lab.parts.proxmox.hardware(NAS));
  const machines = () => Object.fromEntries(NODES.map((name) => [name, generations(engine)[name]]));

  before(async () => {
    const { project } = engine;
    for (const name of ['node_modules', 'Pulumi.yaml']) rmSync(join(project, name));
    const source = new GitSource(join(dirname(project), 'prox-ops.git'));
    source.publishFolder(REPOSITORY);
    await installPackage(project, `git+${source.url}`);
    await npmIn(project, 'install', 'typescript@5', '@types/node@18');
    await engine.exits(0, 'init', '--project-only');
    appendFileSync(join(project, 'index.ts'), OWN_VM);
  });

  it("compiles the manual's examples with strict, as CommonJS and as ESM", async () => {
    const examples = join(engine.project, 'node_modules/prox-ops/docs/examples');
    const files = readdirSync(examples)
      .filter((name) => /(?<!\.test)\.ts$/.test(name))
      .flatMap((name) =>
        ['.cts', '.mts'].map((ending) => {
          copyFileSync(join(examples, name), join(engine.project, name.replace('.ts', ending)));
          return name.replace('.ts', ending);
        }),
      );
    // The settings of Pulumi's template, which checks the declarations of libraries, too.
    const flags = ['--strict', '--target', 'es2020', '--module', 'nodenext', '--outDir', 'out'];
    const { code, output } = await engine.runWith({}, 'node_modules/.bin/tsc', ...flags, ...files);
    assert.equal(code, 0, output);
    const older = ['--strict', '--target', 'es2020', '--module', 'commonjs', '--noEmit', 'stagingFirst.cts'];
    assert.equal((await engine.runWith({}, 'node_modules/.bin/tsc', ...older)).output, '');
    const usage = await engine.runWith({}, process.execPath, 'out/stagingFirst.cjs');
    assert.match(usage.output, /^Arguments: /);
  });

  it('builds the cluster', async () => {
    const { result } = await succeeds('return [await stack.up(run), await stack.status()];');
    assert.deepEqual([result[0].outcome, result[1].nodes.length], ['done', BUILT.length]);
    const added = result[0].record.nodes.map(({ name, outcome }: Record<string, string>) => `${name} ${outcome}`);
    assert.deepEqual(
      added.sort(),
      BUILT.map((name) => `${name} added`),
    );
    await engine.lab.armed();
    nas = nasNow();
    assert.ok(nas);
  });

  it('adds workers in a loop, and keeps the comments of the stack file', async () => {
    const before = readFileSync(engine.stackFile, 'utf8');
    const { result } = await succeeds(
      `await addWorkers(stack, ['heimdall', 'odin']); return stack.health({ wait: true });`,
    );
    assert.equal(result.ok, true, result.summary);
    assert.deepEqual(await registered(engine), NODES);
    built = machines();
    assert.equal(readFileSync(engine.stackFile, 'utf8').replaceAll(/ +worker-.*\n/g, ''), before);
  });

  it('gets the findings of a blocked rollout', async () => {
    const roll = `stack.roll({ ...run, replace: ['k8s-work-1'], set: { 'rollout.evictUnmanagedPods': false } })`;
    const kubeconfig = join(dirname(engine.project), 'kubeconfig');
    writeFileSync(kubeconfig, await engine.lab.parts.kubernetes.adminKubeconfig());
    const pod = ['run', 'debug', '--image=busybox:1.37', '--overrides={"spec":{"nodeName":"k8s-work-1"}}'];
    assert.equal((await engine.runWith({}, 'kubectl', '--kubeconfig', kubeconfig, ...pod)).code, 0);
    const { result } = await call(`return ${roll};`);
    assert.deepEqual([result.name, result.exitCode], ['ProxOpsError', 2], result.message);
    assert.match(JSON.stringify(result.findings), /"severity":"blocker"[^]*default\/debug/);
  });

  it('changes nothing unless confirm accepts the plan that plan returns', async () => {
    const before = machines();
    const { result } = await succeeds(`
      await stack.release({ talos: '${NEW}' });
      await stack.edit(({ nodes }) => void (nodes['k8s-work-1'].host = 'odin'));
      const options = { strategy: 'replace' };
      let shown;
      const error = await stack.roll({ ...options, confirm: (plan) => ((shown = plan), false) }).catch(failure);
      return { error, shown, plan: await stack.plan(options) };`);
    const changes = ({ nodes }: { nodes: { name: string; action: string }[] }) =>
      nodes.map(({ name, action }) => `${action} ${name}`);
    assert.deepEqual(changes(result.shown).sort(), NODES.map((name) => `replace ${name}`).sort());
    assert.deepEqual(changes(result.shown), changes(result.plan));
    assert.deepEqual([result.error.exitCode, result.error.stoppedBy, machines()], [130, 'confirm', before]);
  });

  it('stops cleanly when beforeNode throws, with the error of the script', async () => {
    const { result, events } = await call(`
      const beforeNode = async ({ index }) => {
        if (index > 0) throw new RangeError('the shop is down');
        return (await stack.status()).lease?.inProgress.length !== 1;
      };
      await stack.roll({ ...run, strategy: 'replace', beforeNode });`);
    assert.deepEqual([result.name, result.message], ['RangeError', 'the shop is down']);
    const ends = events.flatMap((event) => (event.type === 'node.finished' ? `${event.node} ${event.outcome}` : []));
    assert.match(ends.join(), /^k8s-ctrl-\d replaced$/);
  });

  it('returns the node to service when its signal is aborted', async () => {
    const { result } = await call(`
      const stop = new AbortController();
      const abortAtDrain = (event) => event.type === 'phase.started' && event.phase === 'drain' && stop.abort();
      await stack.roll({ ...run, nodes: ['k8s-work-1'], onEvent: abortAtDrain, signal: stop.signal });`);
    assert.deepEqual([result.exitCode, result.stoppedBy], [130, 'signal'], result.message);
    assert.equal(await cordoned(engine, 'k8s-work-1'), false);
  });

  it('ends its run when it is killed in the middle of a node', async () => {
    await placeOnlyCopy(BASE, 'photos', 'k8s-work-1');
    const script = begin(`await stack.roll({ ...run, strategy: 'replace' });`);
    await untilEvent(script, phaseOf('k8s-work-1', 'evacuate'));
    const family = familyOf(script);
    script.kill('SIGKILL');
    const isRunning = (pid: number): boolean => {
      try {
        return !/\) Z /.test(readFileSync(`/proc/${pid}/stat`, 'utf8'));
      } catch {
        return false;
      }
    };
    for (let left = 600; family.some(isRunning); left--) await sleep(left > 0 ? 100 : assert.fail('the run continues'));
    assert.equal(await cordoned(engine, 'k8s-work-1'), true);
  });

  it('resumes, and replaces every other node', async () => {
    const { result } = await succeeds(`
      const asked = [];
      const beforeNode = ({ name }) => asked.push(name) > 0;
      const { outcome } = await stack.roll({ ...run, strategy: 'replace', beforeNode });
      return { outcome, asked, aborted: (await stack.abort()).outcome, status: await stack.status() };`);
    assert.deepEqual([result.outcome, result.aborted], ['done', 'done']);
    // The added workers have lower VM ids, so the killed run has finished them.
    assert.deepEqual(result.asked, ['k8s-work-2']);
    // Its data disk has stayed on the old host, so only an evacuation can have saved this volume.
    assert.ok([...(await replicasByNode(BASE)).values()].flat().includes('photos'));
    assert.deepEqual(new Set(Object.values(talosVersions(engine))), new Set([NEW]));
    for (const name of NODES) assert.notEqual(machines()[name], built[name], name);
    assert.deepEqual(result.status.differences, []);
    await assertNoChange(engine);
    await assertInvariants(engine);
  });

  it("has not touched the owner's VM", () => {
    assert.deepEqual(nasNow(), nas);
  });

  it('gets the kubeconfig, the check of the policies, and a backup', async () => {
    writeFileSync(join(dirname(engine.project), 'passphrase'), 'a passphrase for the archive');
    const { result } = await succeeds(`
      const { kind } = JSON.parse(await stack.kubeconfig());
      const { bytes } = await stack.backup({ file: '../script.age', passphraseFile: '../passphrase' });
      return [kind, (await stack.check()).ok, bytes > 0];`);
    assert.deepEqual(result, ['Config', true, true]);
  });

  it('rolls two stacks at once', async () => {
    const other = await EngineLab.start({ base: BASE + 1, nodes: ['k8s-ctrl-1'], rollout: { healthPasses: 1 } });
    try {
      const options = { cwd: other.project, env: { ...other.lab.processEnvironment(), CI: '' } };
      const { events } = await succeeds(`
        const other = new ClusterStack(${JSON.stringify(options)});
        await other.edit((file) => void delete file.linstor);
        await other.up();
        let waiting = 2, begin;
        const bothWait = new Promise((resolve) => (begin = resolve));
        const beforeNode = () => (--waiting === 0 && begin(true), bothWait);
        const roll = async (one) => {
          await one.edit(({ nodes }) => void (nodes['k8s-ctrl-1'].hardware = { memory: 17408 }));
          await one.roll({ ...run, beforeNode });
        };
        await Promise.all([stack, other].map(roll));`);
      const ends = events.filter((event) => event.type === 'node.finished');
      assert.deepEqual(
        ends.map(({ outcome }) => outcome),
        ['restarted', 'restarted'],
      );
      assert.notEqual(ends[0]!.run, ends[1]!.run);
    } finally {
      await other.close();
    }
  });

  it('reverts the node after which its own check fails', async () => {
    const { result } = await call(`
      await stack.release({ talos: 'v1.12.5' });
      let calls = 0;
      await rollOrRevert(stack, async () => ++calls < 2);`);
    assert.match(result.message, /^k8s-ctrl-\d has failed the check, and was rolled back\./);
    assert.deepEqual(new Set(Object.values(talosVersions(engine))), new Set([NEW]));
  });
});
