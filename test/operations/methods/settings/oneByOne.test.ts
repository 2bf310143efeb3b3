import assert from 'node:assert/strict';
import { TalosError } from '../../../../operations/src/clients/talos';
import { OneByOne } from '../../../../operations/src/methods/settings/oneByOne';
import type { Machine } from '../../support/machine';
import { addressOf, CONTROL_PLANES, WORKERS, World } from '../../support/world';

const OLD = 'machine: {type: any}';
const KUBELET = 'machine: {type: any, kubelet: {extraArgs: {max-pod: "250"}}}';
const API_SERVER = `${OLD}\ncluster: {apiServer: {extraArgs: {v: "2"}}}`;
const times = { applyTimeout: 60, watchTime: 30, firstWatchTime: 120 };

describe('new settings in an update of all nodes', () => {
  let world: World;
  let guard: OneByOne;

  beforeEach(() => {
    world = new World();
    world.withoutLinstor = true;
    world.talos.vip = addressOf('c1');
    for (const machine of world.talos.machines.values()) machine.configuration = OLD;
    const { ctx, deps } = world.run('run-1');
    guard = new OneByOne(ctx, deps);
  });

  const guarded = (name: string) => ({ inputs: world.inputs(name), kind: name[0]!, times });
  const tried = () => world.talos.writes.filter((write) => write.endsWith(' try')).map((write) => write.split(' ')[1]);
  const hasNew = ({ configuration }: Machine) => configuration !== OLD;

  /** As the engine does it: all at once. @returns the errors. */
  async function errorsOf(hooks: Promise<void>[]): Promise<string[]> {
    const results = await world.clock.run(Promise.allSettled(hooks));
    return results.flatMap((result) => (result.status === 'rejected' ? [String(result.reason)] : []));
  }

  const update = (nodes: string[], text: string) =>
    errorsOf(nodes.map((name) => guard.beforeConfiguration(guarded(name), text)));

  it('gives no running node another order of IPv4 and IPv6', async () => {
    const ipv6First = `${OLD}\ncluster: {network: {serviceSubnets: ['fd00:43::/112', 10.43.0.0/16]}}`;
    const errors = await update(['c1', 'w1'], ipv6First);
    assert.equal(errors.length, 2);
    assert.match(errors.join(), /cluster\.network\.serviceSubnets cannot change/);
    assert.deepEqual(world.talos.writes, []);
  });

  it('unplugs no NIC of a running node', async () => {
    const errors = await errorsOf([guard.beforeVm(guarded('w1'), [{ macAddress: 'A' }], [{ macAddress: 'B' }])]);
    assert.match(errors.join(), /w1 keeps its NICs/);
  });

  it('does not wait for a VM that is off before its NICs change', async () => {
    world.proxmox.off.add(world.inputs('w1').node.vmId);
    world.talos.machineStatus = () => Promise.reject(new Error('no route to host'));
    const began = world.clock.elapsed();
    assert.deepEqual(await errorsOf([guard.beforeVm(guarded('w1'), [], [{}])]), []);
    assert.equal(world.clock.elapsed(), began);
  });

  it('lets the NICs of a VM that is off change while no control plane answers', async () => {
    const { ctx, deps } = world.run('run-1');
    const connect = () => Promise.reject(new Error('No control plane gave a kubeconfig'));
    world.proxmox.off.add(world.inputs('c1').node.vmId);
    assert.deepEqual(await errorsOf([new OneByOne(ctx, { ...deps, connect }).beforeVm(guarded('c1'), [], [{}])]), []);
  });

  async function assertStopsAtFirst(why: RegExp, nodes = WORKERS, text = KUBELET): Promise<void> {
    const [first = '', ...others] = await update(nodes, text);
    assert.match(first, why);
    assert.match(first, /has its previous settings again/);
    assert.deepEqual(
      others.map((error) => error.includes(`has failed on ${nodes[0]}`)),
      [true, true],
    );
    assert.deepEqual(tried(), [addressOf(nodes[0]!)]);
    assert.ok(![...world.talos.machines.values()].some(hasNew));
    assert.equal(world.lease()?.spec['holderIdentity'], '');
  }

  /** Talos writes the line again and again while the machine has the new configuration. */
  function logs(source: string, line: string): void {
    let count = 0;
    world.clock.every(2_000, () => {
      const machine = world.machine('w1');
      if (hasNew(machine)) (machine.logs[source] ??= []).push(`${count++} ${line}`);
    });
  }

  it('reach one node at a time, and watch the first one longer', async () => {
    const at: number[] = [];
    world.talos.onConfiguration = () => void at.push(world.clock.elapsed() / 1000);
    assert.deepEqual(await update(WORKERS, KUBELET), []);
    assert.deepEqual(tried(), WORKERS.map(addressOf));
    const [, firstKept = 0, second = 0, secondKept = 0, third = 0] = at;
    assert.ok(second - firstKept >= 120 && third - secondKept >= 30 && third - secondKept < 60, at.join());
  });

  it('stop at a kubelet that does not start before its node is not Ready, and quote its log', async () => {
    logs('kubelet', '"command failed" err="failed to parse kubelet flag: unknown flag: --max-pod"');
    let takenBack = Infinity;
    world.talos.onConfiguration = (machine) => void (hasNew(machine) || (takenBack = world.clock.elapsed()));
    const began = world.clock.elapsed();
    await assertStopsAtFirst(/kubelet does not start.*\n.*\n.*unknown flag: --max-pod/);
    assert.ok(takenBack - began < 30_000);
  });

  it('stop at a setting that Talos cannot put into effect', async () => {
    logs(
      'controller-runtime',
      'controller failed {"controller": "runtime.KernelParamSpecController", "error": "no file"}',
    );
    await assertStopsAtFirst(/KernelParamSpecController keeps failing[^]*no file/);
  });

  it('stop at a name server that does not answer', async () => {
    const clock = world.talos.clock.bind(world.talos);
    world.talos.clock = (address, server) =>
      server !== undefined && hasNew(world.talos.machine(address))
        ? Promise.reject(new TalosError('other', 'server misbehaving'))
        : clock(address, server);
    await assertStopsAtFirst(/no name server answers/);
  });

  it('stop at a registry that no longer answers, but not at one that did not answer before', async () => {
    world.pod('web', 'w2', { spec: { containers: [{ image: 'ghcr.io/web/web:1' }, { image: 'down.test:5000/a:1' }] } });
    world.talos.pullImage = (address, image) => {
      const isDown = image.startsWith('down.test') || hasNew(world.talos.machine(address));
      return Promise.reject(new TalosError(isDown ? 'unreachable' : 'not-found', 'pull'));
    };
    await assertStopsAtFirst(/60 s \(rollout\.applyTimeout\): [^;]*pull [^;]*ghcr\.io\./);
  });

  it('stop at a node that fails a minute after it was healthy', async () => {
    world.talos.onConfiguration = (machine) => {
      if (hasNew(machine)) world.clock.after(70_000, () => world.ready('w1', !hasNew(machine)));
      else world.ready('w1', true);
    };
    await assertStopsAtFirst(/w1 is not Ready/);
  });

  it('are not blocked by what failed before', async () => {
    world.ready('w3', false);
    assert.deepEqual(await update(['w1', 'w2'], KUBELET), []);
    assert.match(world.log, /will ignore .*w3 is not Ready/);
  });

  it('reach no API server while it has the VIP, and only one if that does not return', async () => {
    world.talos.onConfiguration = (machine) => {
      if (hasNew(machine)) assert.notEqual(world.talos.vip, machine.address);
      machine.apiTrouble = hasNew(machine) ? 'connection refused' : undefined;
    };
    await assertStopsAtFirst(/its API server is not ready \(connection refused\)/, CONTROL_PLANES, API_SERVER);
  });

  it('are left to the engine for a node that is broken, and for a label', async () => {
    world.machine('c2').apiTrouble = 'connection refused';
    assert.deepEqual(await update(['c2'], API_SERVER), []);
    assert.deepEqual(await update(WORKERS, 'machine: {type: any, nodeLabels: {a: b}}'), []);
    assert.deepEqual([world.talos.writes, world.lease()], [[], undefined]);
  });

  it('are refused if they would take effect only at the next boot', async () => {
    const errors = await update(CONTROL_PLANES, `${OLD}\ncluster: {etcd: {extraArgs: {typo: "1"}}}`);
    assert.equal(errors.filter((error) => /cluster\.etcd\.\w+ needs a drain or a reboot/.test(error)).length, 3);
    assert.deepEqual(world.talos.writes, []);
  });

  it('reach the NICs of one VM, and of no other if that node fails', async () => {
    const changed: string[] = [];
    const errors = await errorsOf(
      WORKERS.map(async (name) => {
        await guard.beforeVm(guarded(name), [], [{}]);
        changed.push(name);
        world.ready(name, false);
        await guard.afterVm(name);
      }),
    );
    assert.deepEqual(changed, ['w1']);
    assert.match(errors[0] ?? '', /w1 is not Ready[^]*To revert them: npx prox-ops abort/);
  });

  it('wait two minutes for the engine to change a VM, and then reach no other one', async () => {
    const changeAfter = async (name: string, seconds: number) => {
      await guard.beforeVm(guarded(name), [], [{}]);
      await world.clock.delay(seconds * 1000);
      await guard.afterVm(name);
    };
    assert.deepEqual(await errorsOf([changeAfter('w1', 110)]), []);
    const [late = '', next = ''] = await errorsOf([changeAfter('w2', 600), changeAfter('w3', 0)]);
    assert.match(late, /Pulumi did not update its VM/);
    assert.match(next, /has failed on w2/);
  });
});
