import assert from 'node:assert/strict';
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { networkInterfaces } from 'node:os';
import { clientOf } from '../../lab/cli/context';
import { RELEASES } from '../../lab/real/site';
import { keptServing } from '../../lab/real/tally';
import { isAlive, processStart } from '../../tools/index';
import { eventually, MINUTE, RealLab } from './harness';

const [, NEW] = RELEASES;
const PLANES = ['lab-ctrl-1', 'lab-ctrl-2', 'lab-ctrl-3'];
const ALL_SERVE = ['ok', 'ok', 'ok'];
/** What Talos sets at its start. */
const SETTINGS = [
  'kernel/panic',
  'kernel/pid_max',
  'vm/overcommit_memory',
  'fs/inotify/max_user_instances',
  'fs/aio-max-nr',
];

function hostState() {
  return {
    settings: SETTINGS.map((name) => readFileSync(`/proc/sys/${name}`, 'utf8')),
    mounts: readFileSync('/proc/self/mounts', 'utf8'),
    links: Object.keys(networkInterfaces()),
  };
}

/** Each test continues with the cluster of the one before it. */
describe('control planes on real Talos', function () {
  this.timeout(15 * MINUTE);
  this.bail(true);
  const host = hostState();
  let lab: RealLab;

  before(async function () {
    // A new machine compiles Talos first.
    this.timeout(45 * MINUTE);
    lab = await RealLab.start('test-planes', 1, 2, '--talos', NEW.talos, '--kubernetes', NEW.kubernetes);
    // Leaves room on the hosts for two more control planes.
    lab.set('roles.worker.memory', 8192);
    await lab.proxOps('up');
    await lab.succeeds('monitor', '--wait');
  });
  after(() => lab?.close());

  /** All processes of the machines. */
  function processes() {
    const cgroup = `/prox-ops-lab-${clientOf(lab.target).record.pid}/`;
    return readdirSync('/proc').flatMap((pid) => {
      try {
        const read = (file: string) => readFileSync(`/proc/${pid}/${file}`, 'utf8');
        if (!read('cgroup').includes(cgroup)) return [];
        return [
          {
            pid: Number(pid),
            start: processStart(Number(pid)) ?? '',
            uid: statSync(`/proc/${pid}`).uid,
            command: read('cmdline'),
          },
        ];
      } catch {
        return [];
      }
    });
  }

  it('replaces the only control plane from its snapshot, while the application keeps serving', async () => {
    const proxies = async () =>
      (
        await lab.kubectl(
          'get',
          'pods',
          '-A',
          '-l',
          'k8s-app=kube-proxy',
          '--field-selector=spec.nodeName!=lab-ctrl-1',
          '-o',
          'name',
        )
      )
        .trim()
        .split('\n');
    const kubelets = () =>
      processes().flatMap(({ pid, command }) => (command.startsWith('/usr/libexec/kubelet') ? [`kubelet ${pid}`] : []));
    const watchers = [...kubelets(), ...(await proxies())];
    assert.equal(watchers.length, 5);

    const { replaced, requests } = await lab.watching(() => lab.proxOps('roll', '--yes', '--replace', 'lab-ctrl-1'));

    assert.deepEqual(replaced, ['lab-ctrl-1']);
    assert.deepEqual(await lab.apiServers(), ['ok']);
    assert.ok(requests.counts.service.sent > 0);
    assert.deepEqual([requests.counts.service.failed, requests.counts.dns.failed], [0, 0]);
    // Without a restart, they would keep what was created after the snapshot.
    assert.deepEqual(
      [...kubelets(), ...(await proxies())].filter((one) => watchers.includes(one)),
      [],
    );
  });

  it('grows to three control planes', async () => {
    lab.set('nodes.lab-ctrl-2', { role: 'controlplane', vmId: 1011, host: 'heimdall', address: '192.168.77.102' });
    lab.set('nodes.lab-ctrl-3', { role: 'controlplane', vmId: 1012, host: 'odin', address: '192.168.77.103' });
    await lab.proxOps('up', '--yes');
    assert.deepEqual(await lab.apiServers(), ALL_SERVE);
  });

  it('stops after one control plane whose API server cannot start, and keeps the API', async () => {
    lab.set('talos.patches.controlplane.0.cluster.apiServer', { extraArgs: { 'no-such-flag': 'true' } });
    lab.set('rollout', { rollback: 'manual', nodeReadyTimeout: 130, maxRemediations: 0 });

    const { replaced, requests } = await lab.watching(async () => {
      const { code, output } = await lab.command('run', 'prox-ops', 'roll', '--yes', '--replace', ...PLANES);
      assert.equal(code, 4, output);
      assert.match(output, /Expected: the API server and the static pods of lab-ctrl/);
    });

    assert.equal(replaced.length, 1);
    assert.deepEqual(
      await lab.apiServers(),
      PLANES.map((name) => (name === replaced[0] ? '' : 'ok')),
    );
    assert.ok(keptServing(requests), JSON.stringify(requests));
  });

  it('finishes that control plane once its configuration is fixed', async () => {
    lab.set('talos.patches.controlplane.0.cluster.apiServer', undefined);
    lab.set('rollout', undefined);
    await lab.proxOps('roll', '--yes');
    assert.deepEqual(await lab.apiServers(), ALL_SERVE);
  });

  it('replaces the control plane that had the VIP when its power was cut', async () => {
    await lab.proxOps('talosconfig', 'talosconfig');
    let holder = '';
    for (const { node, address } of (await lab.machines()).filter((one) => PLANES.includes(one.node))) {
      const target = ['--talosconfig', 'talosconfig', '-e', address, '-n', address];
      if (/eth0\/[\d.]+\/32/.test(await lab.succeeds('run', 'talosctl', 'get', 'addresses', ...target))) holder = node;
    }

    const { replaced, requests } = await lab.watching(async () => {
      await lab.succeeds('power-cut', holder);
      await lab.proxOps('roll', '--yes', '--replace', holder);
    });

    assert.deepEqual(replaced, [holder]);
    assert.deepEqual(await lab.apiServers(), ALL_SERVE);
    // Talos moves the VIP of a dead machine only when its lease has run out. So the loops can see an outage.
    assert.ok(requests.counts.vip.failed > 0 && !keptServing(requests));
  });

  it('runs no machine as the root of the host, and changes nothing there', () => {
    const machines = processes().filter(({ command }) => command.startsWith('/sbin/init'));
    assert.deepEqual(
      machines.map(({ uid }) => uid === 0),
      [false, false, false, false, false],
    );
    assert.deepEqual(hostState(), host);
  });

  it('leaves nothing behind when the lab is killed', async () => {
    const running = processes();
    const cgroup = readFileSync(lab.target.directory.cgroup, 'utf8');
    assert.ok(running.length > 0 && existsSync(cgroup));
    process.kill(clientOf(lab.target).record.pid, 'SIGKILL');
    await eventually(() => {
      assert.deepEqual(
        running.filter(({ pid, start }) => isAlive(pid, start)),
        [],
      );
      assert.ok(!existsSync(cgroup));
    });
    assert.deepEqual(hostState(), host);
    await lab.succeeds('down');
  });
});
