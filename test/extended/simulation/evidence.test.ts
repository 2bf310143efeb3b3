import assert from 'node:assert/strict';
import type { Event } from '../../simulation/faults';
import { Scenario } from '../../simulation/scenario';
import type { Defect } from '../../simulation/world/vm';

const failure = (controller: string, error: string): string =>
  `ERROR controller failed {"component": "controller-runtime", "controller": "${controller}", "error": "${error}"}`;
const CAUSE = failure('k8s.RenderConfigsStaticPodController', 'cannot deep copy int');
const SYMPTOM = failure('k8s.NodeApplyController', 'dial tcp: connection refused');
const ONCE = failure('network.RouteSpecController', 'network is unreachable');

const bad = (how: Defect): Event => ({ step: 'roll', request: 1, fault: { kind: 'bad machine', how } });

describe('the logs of a node that is rolled back', () => {
  function answerLogs({ world }: Scenario, logs: (source: string, address: string) => Promise<string[]>): void {
    world.onSession = ({ talos }) => void (talos.logs = (address, source) => logs(source, address));
  }

  it('are read before the reboot, and name the controller of Talos that has failed', async () => {
    const site = await Scenario.start({ nodes: ['c1'], method: 'upgrade', keepsDisks: true }, bad('API server'));
    const isNew = (address: string): boolean => site.world.machines.at(address)?.release.talos === 'v1.12.5';
    const lines = [CAUSE, SYMPTOM, CAUSE, SYMPTOM, CAUSE, SYMPTOM, ONCE];
    answerLogs(site, async (source, address) => (source === 'controller-runtime' && isNew(address) ? lines : []));
    await site.expect(3, site.roll());
    assert.match(site.story, /Talos controller, now: k8s.RenderConfigsStaticPodController: .*cannot deep copy int/);
    assert.match(site.story, /The API server and the static pods of c1 were not ready/);
    assert.doesNotMatch(site.story, /could not join etcd/);
    assert.ok(site.attached.get('c1')?.includes(`${CAUSE}\n${SYMPTOM}\n`));
    assert.doesNotMatch(site.story, /network is unreachable/);
  });

  for (const method of ['upgrade', 'staged'] as const)
    it(`are saved without secrets (${method})`, async () => {
      const site = await Scenario.start({ nodes: ['w1'], method, keepsDisks: true }, bad('kubelet'));
      const key = ['-----BEGIN EC PRIVATE KEY-----', 'MHcCAQEE', '-----END EC PRIVATE KEY-----'];
      const error = 'E0104 run.go:72] "command failed" err="bad flag" abcdef.0123456789abcdef';
      answerLogs(site, async (source) => (source === 'kubelet' ? [...key, error, 'I0104 exiting'] : []));
      await site.expect(3, method === 'upgrade' ? site.roll() : site.change());
      assert.match(site.story, /kubelet, now: .*bad flag/);
      assert.match(site.attached.get('w1') ?? '', /bad flag.*\nI0104 exiting/);
      assert.doesNotMatch(site.story + site.attached.get('w1'), /MHcCAQEE|0123456789abcdef/);
    });

  it('are not read for an application, which is only named', async () => {
    const site = await Scenario.start({ nodes: ['w1'], method: 'upgrade', keepsDisks: true }, bad('kubelet'));
    const { api, machines } = site.world;
    const [path, { onBoot }] = ['/api/v1/namespaces/default/pods/queue', machines];
    const containerStatuses = [
      { name: 'main', state: { waiting: { reason: 'CrashLoopBackOff' } }, lastState: { terminated: { exitCode: 1 } } },
    ];
    const metadata = { ownerReferences: [{ kind: 'DaemonSet', name: 'queue', controller: true }] };
    machines.onBoot = (vm) => {
      onBoot(vm);
      if (api.at(path)) api.remove(path);
      else api.put(path, { metadata, spec: { nodeName: 'w1' }, status: { phase: 'Running', containerStatuses } });
    };
    answerLogs(site, async (source) => [source.includes('queue') ? 'ERROR redis://:hunter2@cache' : 'ERROR bad flag']);
    await site.expect(3, site.roll());
    assert.match(site.story, /kubectl logs -n default queue -c main --previous/);
    assert.doesNotMatch(site.story + JSON.stringify(site.events) + site.attached.get('w1'), /hunter2/);
  });

  it('are left on a machine that gets its previous settings without a reboot', async () => {
    const site = await Scenario.start({ nodes: ['w1'], method: 'apply', keepsDisks: true }, bad('kubelet'));
    answerLogs(site, async (source) => (source === 'controller-runtime' ? [CAUSE, CAUSE, CAUSE] : []));
    await site.expect(3, site.change());
    assert.equal(site.attached.size, 0);
  });

  it('do not hold up the rollback if Talos never answers', async () => {
    const site = await Scenario.start({ nodes: ['w1'], keepsDisks: true }, bad('kubelet'));
    answerLogs(site, () => new Promise(() => undefined));
    await site.expect(3, site.roll());
    assert.deepEqual([site.outcomeOf('w1'), site.attached.size], ['rolled back', 0]);
  });
});
