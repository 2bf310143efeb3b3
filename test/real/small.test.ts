import assert from 'node:assert/strict';
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { networkInterfaces } from 'node:os';
import { clientOf } from '../../lab/cli/context';
import { RELEASES } from '../../lab/real/site';
import { keptServing } from '../../lab/real/tally';
import { isAlive, processStart } from '../../tools/index';
import { eventually, MINUTE, RealLab, shellOn } from './harness';

const [, NEW] = RELEASES;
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
describe('one control plane and two workers on real Talos', function () {
  this.timeout(15 * MINUTE);
  this.bail(true);
  const host = hostState();
  let lab: RealLab;

  before(async function () {
    // A new machine compiles Talos first.
    this.timeout(45 * MINUTE);
    lab = await RealLab.start('test-small', 1, 2);
    await lab.proxOps('up');
    await lab.succeeds('monitor', '--wait');
    await lab.proxOps('release', NEW.talos);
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

  it('stops after one worker if an application does not come back, also when it is run again', async () => {
    // Its first pod is made ready by hand, so no later one is.
    const readinessProbe = { exec: { command: ['test', '-e', '/tmp/paired'] }, periodSeconds: 2, timeoutSeconds: 10 };
    await lab.apply(shellOn('lab-work-1', 'zigbee', 'sleep 7200', {}, { readinessProbe }));
    await eventually(() => lab.kubectl('exec', 'deployment/zigbee', '--', 'touch', '/tmp/paired'));
    await lab.kubectl('rollout', 'status', '--timeout=2m', 'deployment/zigbee');
    lab.set('rollout', { rollback: 'manual', healthTimeout: 30, healthTries: 1, maxRemediations: 0 });

    const { replaced } = await lab.watching(async () => {
      for (const attempt of ['first', 'second']) {
        const { code, output } = await lab.command('run', 'prox-ops', 'roll', '--yes');
        assert.equal(code, 4, `${attempt} run\n${output}`);
        assert.match(output, /found .*default\/zigbee/);
      }
    });

    assert.deepEqual(replaced, ['lab-work-1']);
  });

  it('continues once that application is deleted, here with an upgrade in place', async () => {
    await lab.kubectl('delete', 'deployment/zigbee');
    lab.set('rollout', undefined);

    const { replaced, requests } = await lab.watching(() => lab.proxOps('roll', '--yes', '--strategy', 'in-place'));

    assert.deepEqual(replaced, []);
    assert.equal(await lab.kubectl('get', 'node', 'lab-work-2', '-o', 'jsonpath={..osImage}'), `Talos (${NEW.talos})`);
    assert.ok(keptServing(requests), JSON.stringify(requests));
  });

  it('runs no machine as the root of the host, and changes nothing there', () => {
    const machines = processes().filter(({ command }) => command.startsWith('/sbin/init'));
    assert.deepEqual(
      machines.map(({ uid }) => uid === 0),
      [false, false, false],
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
