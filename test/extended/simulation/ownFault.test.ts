import assert from 'node:assert/strict';
import { SimulatedStack } from '../../simulation/engine/stack';
import type { Event } from '../../simulation/faults';
import { BadDay } from '../../simulation/histories/badDays/badDay';
import { NO_TROUBLE } from '../../simulation/process';
import { SimulatedHistory } from '../../simulation/histories/simulatedSite';
import type { RollRequest } from '../../simulation/request';
import { Scenario } from '../../simulation/scenario';
import { OUTSIDE_SERVICES } from '../../simulation/world/outside';

const OLD = 'v1.12.4';
const SLEEP = { kind: 'sleep', seconds: 8 * 3600 } as const;

/** The run has stopped without blaming the release, and the same command gives the node that release. */
async function assertHeld(site: Scenario, node: string, repair = (): void => undefined): Promise<void> {
  await site.expect(4, site.roll());
  assert.doesNotMatch(site.story, /rolling back|prox-ops rollback/);
  assert.equal(site.file.read().config.nodes[node]?.release, undefined);
  repair();
  await site.assertRecovers();
  assert.notEqual(site.world.machines.of(node)?.release.talos, OLD);
}

describe('a node whose release is not at fault', () => {
  it('is held if the laptop wakes while its VM is created, and Proxmox misses a request', async () => {
    const site = await Scenario.start({ nodes: ['c1'] }, { step: 'create VM c1', request: 1, fault: SLEEP });
    const { clock, trouble } = site.world;
    site.world.trouble = (call) => (clock.now() < call.process.wokeAt + 20_000 ? { answer: 'no' } : trouble(call));
    await assertHeld(site, 'c1');
  });

  for (const phase of ['configure', 'join'])
    it(`is held if this computer reaches no machine during its ${phase}`, async () => {
      const fault = { kind: 'silent', system: 'talos', seconds: 4 * 3600 } as const;
      await assertHeld(await Scenario.start({ nodes: ['w1'] }, { step: `${phase} w1`, request: 1, fault }), 'w1');
    });

  const REQUESTS: [string, RollRequest][] = [
    ['a new worker', { nodes: ['w1'] }],
    ['a new control plane', { nodes: ['c2'] }],
    ['the only control plane, after an upgrade,', { nodes: ['c1'], method: 'upgrade', oneControlPlane: true }],
  ];
  for (const [title, request] of REQUESTS)
    for (const service of request.method ? (['time'] as const) : OUTSIDE_SERVICES)
      it(`is held if ${title} waits for its ${service}`, async () => {
        const site = await Scenario.start(request);
        const { outside } = site.world.machines;
        outside.lose(service);
        await assertHeld(site, request.nodes[0]!, () => outside.restore());
        assert.match(site.story, new RegExp(`(failed after|rolled back)[^]*\\b${service}\\b[^]*exit code 4`));
      });

  it('is still rolled back on request if its VM could not be created', async () => {
    const site = await Scenario.start(
      { nodes: ['w1'] },
      { step: 'create VM w1', request: 1, fault: { kind: 'refused request' } },
    );
    await site.expect(4, site.roll());
    await site.expect(0, site.rollback('w1'));
    assert.equal(site.world.machines.of('w1')?.release.talos, OLD);
    site.assertHealthy();
  });

  it('is not rolled back for the fault of an earlier attempt', async () => {
    const broken: Event = { step: 'roll', request: 1, fault: { kind: 'bad machine', how: 'kubelet' } };
    const site = await Scenario.start({ nodes: ['w1'], manual: true }, broken);
    await site.expect(4, site.roll());
    site.file.edit('rollback: manual', 'rollback: automatic');
    const vm = site.world.machines.of('w1')!;
    vm.broken = undefined;
    site.world.machines.reboot(vm);
    site.faults.add({ step: 'uncordon w1', request: 1, fault: { kind: 'refused request' } });
    await site.expect(4, site.roll());
    assert.doesNotMatch(site.story, /rolling back/);
  });
});

describe('a failure after an upgrade', () => {
  const OLD_LINE =
    '{"err":"failed to pull and unpack image \\"a.io/cni:v1\\": i/o timeout","pod":{"namespace":"kube-system"}}';

  for (const [reason, exitCode] of [
    ['CrashLoopBackOff', 3],
    ['ImagePullBackOff', 4],
  ] as const)
    it(`ends with exit code ${exitCode} if the log has a failed pull, and the pod is in ${reason} now`, async () => {
      const broken: Event = { step: 'roll', request: 1, fault: { kind: 'bad machine', how: 'kubelet' } };
      const site = await Scenario.start({ nodes: ['w1'], method: 'upgrade', keepsDisks: true }, broken);
      const { world } = site;
      const { onSession } = world;
      const pod = {
        metadata: {
          name: 'agent',
          namespace: 'kube-system',
          ownerReferences: [{ kind: 'DaemonSet', name: 'agent', controller: true }],
        },
        spec: { nodeName: 'w1' },
        status: { containerStatuses: [{ state: { waiting: { reason } } }] },
      };
      world.onSession = (session) => {
        onSession(session);
        const { talos, kubernetes } = session;
        const [{ machineStatus, logs }, list] = [talos, kubernetes.list.bind(kubernetes)];
        const fails = (address = world.machines.of('w1')!.address): boolean =>
          world.machines.at(address)?.broken !== undefined;
        talos.machineStatus = async (address) => ({
          ...(await machineStatus(address)),
          ...(fails(address) && { ready: false, unmet: ['nodeReady: node not ready'] }),
        });
        talos.logs = async (address, source) => (fails(address) ? [OLD_LINE] : logs(address, source));
        kubernetes.list = (async (...args: Parameters<typeof list>) => {
          const found = await list(...args);
          return args[0] === '/api/v1/pods' && fails() ? [...(found ?? []), pod] : found;
        }) as typeof list;
      };
      await site.expect(exitCode, site.roll());
      assert.equal(/reach the registry/.test(site.story), exitCode === 4, site.story);
    });

  it('is no reason for a rollback if the node was unreachable before', async () => {
    const day = await BadDay.start();
    const { machines } = day.site.site.world;
    await day.run('release v1.12.5 --kubernetes v1.34.1');
    await day.run('roll --nodes c1,c2,c3');
    machines.hasUplink = (vm) => vm.vmId !== 112;
    await day.site.inProxmox(() => machines.followUplinks());
    await day.site.shell(['qm', 'stop', '112'], 'thor');
    const { exitCode, printed } = await day.run('roll --replace w2');
    assert.equal(exitCode, 4, printed);
    assert.match(printed, /had this failure before the change, for the connection to the node/);
    assert.doesNotMatch(printed, /rolling back/);
  });
});

describe('a node that alone stays unreachable on its new VM', () => {
  const dead = (step: string): Event => ({ step, request: 1, fault: { kind: 'bad machine', how: 'boot' } });

  it('is rolled back also if it never gets as far as its configuration', async () => {
    const site = await Scenario.start({ nodes: ['w1'] });
    const { machines } = site.world;
    const boot = machines.boot.bind(machines);
    machines.boot = (vm) => ((vm.broken = vm.release.talos === OLD ? undefined : 'boot'), boot(vm));
    await site.expect(3, site.roll());
    assert.match(site.story, /no machine in maintenance mode answers[^]*rolling back/);
    site.assertHealthy();
  });

  it('is rolled back', async () => {
    const site = await Scenario.start({ nodes: ['w1'] }, dead('roll'));
    await site.expect(3, site.roll());
    assert.deepEqual([site.outcomeOf('w1'), site.world.machines.of('w1')?.release.talos], ['rolled back', OLD]);
  });
});

describe('a new VM that does not take its configuration', () => {
  async function answering(code: string): Promise<Scenario> {
    const site = await Scenario.start({ nodes: ['w1'] });
    const { machines } = site.world;
    const configure = machines.configure.bind(machines);
    machines.configure = (vm, node) => {
      if (vm.release.talos !== OLD) throw new Error(`rpc error: code = ${code} desc = refused`);
      configure(vm, node);
    };
    return site;
  }

  it('is rolled back if Talos rejects that configuration', async () => {
    const site = await answering('InvalidArgument');
    await site.expect(3, site.roll());
    assert.match(site.story, /InvalidArgument[^]*rolling back/);
    assert.deepEqual([site.outcomeOf('w1'), site.world.machines.of('w1')?.release.talos], ['rolled back', OLD]);
    site.assertHealthy();
  });

  it('is held if the request fails for another reason', async () => {
    const site = await answering('Canceled');
    await site.expect(4, site.roll());
    assert.doesNotMatch(site.story, /rolling back/);
  });
});

describe('a node that is down', () => {
  const engine = SimulatedStack.prototype;
  const real = Object.getOwnPropertyDescriptors(engine);
  let runs: string[] = [];

  before(() => {
    for (const name of ['preview', 'up'] as const)
      engine[name] = function (options) {
        runs.push((options as { message?: string }).message ?? name);
        return real[name].value!.call(this, options);
      };
  });
  after(() => void Object.defineProperties(engine, real));

  it('waits for one preview when a run resumes a requested replacement', async () => {
    const history = new SimulatedHistory(true);
    assert.equal((await history.run(['roll', '--replace', 'w2'], 4)).exitCode, 'killed');
    runs = [];
    assert.equal((await history.run(['roll'])).exitCode, 0);
    assert.deepEqual(runs.slice(0, 2), ['preview', 'prox-ops roll: w2']);
  });

  it('waits for one preview after a kill while its VM is cloned', async () => {
    const day = await BadDay.start();
    const { site } = day.site;
    site.world.trouble = ({ process, request }) => {
      if (process.driver.phase === 'create VM w1' && /^PUT .*\/111\/config/.test(request)) site.kill(process, 'both');
      return NO_TROUBLE;
    };
    assert.equal((await day.site.run(['roll', '--replace', 'w1'])).exitCode, 'killed');
    site.world.trouble = () => NO_TROUBLE;
    runs = [];
    assert.equal((await day.site.run(['roll'])).exitCode, 0);
    assert.match(JSON.stringify(site.events), /The creation of VM 111 \S+ was interrupted/);
    assert.deepEqual(runs.slice(0, 2), ['preview', 'prox-ops roll: w1']);
  });

  it('is finished by the same update after Ctrl-C', async () => {
    const site = await Scenario.start(
      { nodes: ['w1'] },
      { step: 'configure w1', request: 1, fault: { kind: 'Ctrl-C' } },
    );
    runs = [];
    await site.expect(0, site.roll());
    assert.equal(runs.filter((name) => name === 'prox-ops roll: w1').length, 1, site.story);
    assert.match(site.story, /This node is finished first/);
    site.assertHealthy();
  });
});
