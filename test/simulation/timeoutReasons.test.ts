import assert from 'node:assert/strict';
import { Scenario } from './scenario';

describe('a timeout', () => {
  /** A cluster in which the next pod of `notes` stays in ContainerCreating. */
  async function withStuckPod() {
    const site = await Scenario.start({ keepsDisks: true, nodes: ['w1'], method: 'upgrade' });
    const { api, workloads, clock } = site.world;
    workloads.add({ kind: 'StatefulSet', namespace: 'default', name: 'notes', replicas: 1, only: 'w1' });
    await clock.run(clock.delay(600_000), 1e8);
    const start = workloads['start'].bind(workloads);
    workloads['start'] = (path, node) => {
      if (!path.includes('/notes-')) return start(path, node);
      const containerStatuses = [{ ready: false, state: { waiting: { reason: 'ContainerCreating' } } }];
      api.change(path, { status: { containerStatuses } });
      const { name, uid, namespace } = api.at(path).metadata;
      const warn = (id: string, day: number, reason: string, pod = uid) =>
        api.put(`/api/v1/namespaces/default/events/${id}`, {
          ...{
            type: 'Warning',
            reason,
            message: 'the device is not found',
            lastTimestamp: `2030-01-0${day}T00:00:00Z`,
          },
          involvedObject: { kind: 'Pod', name, uid: pod, namespace },
        });
      warn('a', 2, 'FailedMount');
      warn('b', 1, 'FailedScheduling');
      warn('c', 3, 'OfAnEarlierPod', 'another uid');
    };
    return site;
  }

  const lastWords = (site: Scenario) => site.events.findLast((event) => event.type === 'node.finished')?.message ?? '';

  it('quotes the newest Warning event of a pod that does not start', async () => {
    const site = await withStuckPod();
    await site.expect(4, site.roll());
    assert.match(lastWords(site), /The pod default\/notes-\d+ reports FailedMount: the device is not found\./);
    assert.doesNotMatch(site.story, /OfAnEarlierPod/);
  });

  it('is reported as before if the cluster refuses to list events', async () => {
    const site = await withStuckPod();
    site.world.onSession = ({ kubernetes }) => {
      const list = kubernetes.list.bind(kubernetes);
      kubernetes.list = (path, query) =>
        /(default|v1)\/events$/.test(path) ? Promise.reject(new Error('events is forbidden')) : list(path, query);
    };
    await site.expect(4, site.roll());
    assert.match(lastWords(site), /ContainerCreating/);
    assert.doesNotMatch(site.story, /FailedMount|forbidden/);
  });

  for (const kubernetes of ['v1.34.2', 'v1.35.0'])
    it(`quotes Talos for a kubelet ${kubernetes} that hangs, and its advice ends the rollout`, async () => {
      const site = await Scenario.start({ keepsDisks: true, nodes: ['c1', 'c2', 'c3', 'w1'], method: 'kubernetes' });
      site.file.edit('kubernetes: v1.34.2', `kubernetes: ${kubernetes}`);
      const { machines } = site.world;
      const [set, reboot] = [machines.setKubernetes.bind(machines), machines.reboot.bind(machines)];
      let hasHung = false;
      machines.spoil = () => undefined;
      machines.reboot = (vm) => reboot(Object.assign(vm, { broken: undefined }));
      machines.setKubernetes = (vm, apiServer, kubelet) => {
        if (!hasHung && vm.name === 'c1' && vm.release.kubernetes !== kubelet) {
          hasHung = true;
          machines.restartKubelet(Object.assign(vm, { broken: 'kubelet' as const }));
        }
        set(vm, apiServer, kubelet);
      };
      site.world.onSession = ({ talos }) => {
        const read = talos.machineStatus.bind(talos);
        const unhealthy = { ready: false, unmet: ['services: kubelet not healthy'] };
        talos.machineStatus = async (address) => ({
          ...(await read(address)),
          ...(machines.at(address)?.broken && unhealthy),
        });
      };
      await site.expect(4, site.roll());
      assert.match(site.story, /Talos reports: services: kubelet not healthy\. The Talos service kubelet is /);
      assert.match(lastWords(site), /reboot the node: npx prox-ops reboot c1$/m);
      assert.doesNotMatch(site.story, /rolling back to Talos/);
      await site.expect(0, site.reboot('laptop', 'c1'));
      await site.expect(0, site.roll());
    });
});
