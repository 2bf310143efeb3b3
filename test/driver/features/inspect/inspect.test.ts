import assert from 'node:assert/strict';
import { createServer } from 'node:http';
import { connect, type AddressInfo } from 'node:net';
import { KubernetesError } from '@prox-ops/operations/clients/kubernetes';
import { realClock } from '@prox-ops/operations/runtime/time/clock';
import { published } from '@prox-ops/operations/runtime/findings/published';
import { inspectCluster, type Inspection, type TargetReleases } from '../../../../driver/features/inspect/inspect';
import { readOnly } from '../../../../driver/features/inspect/read';
import { inspectionText } from '../../../../driver/features/inspect/view';
import { admitting, claiming, HOST, LivedIn, writing } from '../../../operations/storage/livedIn';
import { deploy, of } from '../../../operations/support/controllers';
import { budget, NODES } from '../../../operations/support/preflight';
import type { World } from '../../../operations/support/world';

describe('prox-ops inspect', () => {
  let cluster: LivedIn;
  let world: World;

  beforeEach(() => {
    cluster = new LivedIn();
    ({ world } = cluster);
    for (const name of ['c1', 'c2', 'c3']) node(name).metadata.labels['node-role.kubernetes.io/control-plane'] = '';
  });

  afterEach(() => assert.deepEqual([...world.kubernetes.writes, ...world.talos.writes], []));

  const node = (name: string) => world.kubernetes.at(`/api/v1/nodes/${name}`);
  const inspect = (target: TargetReleases = {}): Promise<Inspection> => {
    const { kubernetes, talos, clock } = world;
    return clock.run(inspectCluster({ kubernetes, talos, apiServers: talos.apiServers }, target, clock));
  };
  const text = async (target?: TargetReleases): Promise<string> =>
    inspectionText('admin@home', await inspect(target)).replaceAll(/\s+/g, ' ');
  const verdicts = async (target?: TargetReleases): Promise<boolean[]> => {
    const { inPlace, replacement } = await inspect(target);
    return [inPlace.ready, replacement.ready];
  };

  const blockerCodes = async (target?: TargetReleases): Promise<unknown[]> => [
    ...new Set((await inspect(target)).inPlace.blockers.map(({ code }) => code)),
  ];

  function photosOn(name: string, path = '/var/local-path/photos'): void {
    cluster.volume('photos', { local: { path }, ...admitting(name) });
    deploy(world, 'Deployment', 'immich', [name], claiming('photos'));
  }

  function forbid(kinds: RegExp): void {
    const list = world.kubernetes.list.bind(world.kubernetes);
    world.kubernetes.list = (path, query) =>
      kinds.test(path) ? Promise.reject(new KubernetesError(403, 'Forbidden', 'forbidden', path)) : list(path, query);
  }

  it('takes the zones for the hosts, and says nothing of a single one', async () => {
    const setZones = (zoneOf: (name: string) => string) => {
      for (const name of NODES)
        Object.assign(node(name).metadata.labels, {
          'topology.kubernetes.io/region': 'home',
          'topology.kubernetes.io/zone': zoneOf(name),
        });
    };
    photosOn('w1');
    setZones(() => 'pve1');
    assert.doesNotMatch(await text(), /died/);
    setZones((name) => (name === 'c3' ? 'pve2' : 'pve1'));
    assert.match(await text(), /photos would be lost if the host pve1 died.*API would stop if the host pve1 died/);
  });

  it('says once that a Talos which is too old must be upgraded first', async () => {
    for (const name of NODES) node(name).status.nodeInfo.osImage = 'Talos (v1.9.1)';
    assert.match((await inspect()).adoptionProblems.join('\n'), /^.* run v1.9.1, .* from v1.10 .*talosctl first\.$/);
  });

  it('says that a cluster of Omni cannot be adopted, and does not show its token', async () => {
    const link = 'kind: SideroLinkConfig\napiUrl: https://omni.example.org/?jointoken=Zq7pw91xKd3\n';
    world.talos.machineConfiguration = () => Promise.resolve(link);
    assert.match(await text(), /WHAT ADOPT WOULD REFUSE ✗ Omni manages this cluster: .* a SideroLinkConfig/);
    assert.doesNotMatch(JSON.stringify(await inspect()), /Zq7pw/);
  });

  it('names what adopt would refuse', async () => {
    assert.deepEqual((await inspect()).adoptionProblems, []);
    delete node('c3').metadata.labels['node-role.kubernetes.io/control-plane'];
    node('w1').status.nodeInfo.osImage = 'Talos (v1.13.1)';
    node('w2').status.nodeInfo.osImage = 'Talos (v1.13.2)';
    node('w3').status.nodeInfo.kubeletVersion = 'v1.36.1';
    assert.match(
      await text(),
      /ADOPT WOULD REFUSE .*2 control planes.*at most two releases.*w3 runs the kubelet v1.36.1.*Adoption: blocked by 3 problems/,
    );
  });

  it('finds nothing in a tidy cluster, and still says what it has not checked', async () => {
    deploy(world, 'Deployment', 'web', ['w1', 'w2']);
    assert.deepEqual(await verdicts(), [true, true]);
    const shown = await text();
    assert.match(shown, /^admin@home: 3 control planes, 3 workers, Talos v1.13.0, Kubernetes v1.36.3/);
    assert.match(shown, /BLOCKERS None found.*WOULD BE DOWN [^:]*None found.*NOT CHECKED.*Proxmox/);
  });

  it('separates what holds for both ways from what holds only for a replacement', async () => {
    photosOn('w1');
    deploy(world, 'Deployment', 'web', ['w2']);
    budget(world, 'web', { disruptionsAllowed: 0, expectedPods: 1, desiredHealthy: 1 });
    deploy(world, 'StatefulSet', 'redis', ['w3'], { ...writing('/data'), volumes: [{ name: 'v0', emptyDir: {} }] });
    deploy(world, 'Deployment', 'zigbee', ['w1'], { nodeSelector: { [HOST]: 'w1' }, ...writing('/var/zigbee') });
    world.pod('debug', 'w2', { metadata: { ownerReferences: [] } });
    const shown = await text();
    for (const part of [
      /BLOCKERS In place and in a replacement: .*✗ [^✗]*w2 [^✗]*PodDisruptionBudget default\/web/,
      /✗ 1 workload would lose data: see DATA AT RISK/,
      /Only in a replacement: ✗ 2 volumes would be lost: see DATA AT RISK/,
      /DATA AT RISK In place and in a replacement: ✗ StatefulSet default\/redis A drain deletes emptyDir/,
      /in place keeps this data\): ✗ default\/photos, used by Deployment default\/immich Its [^.]* w1/,
      /Until w1 is back.*Deployment default\/immich \([^)]*claim photos[^)]*\)/,
      /Briefly.*from w3: StatefulSet default\/redis/,
      /In place: blocked by 3 problems. Replacement: blocked by 5 problems/,
    ])
      assert.match(shown, part);
    assert.doesNotMatch(shown, /WARNINGS/);
  });

  it('has the findings of the preflight of a plan', async () => {
    photosOn('w1');
    world.withoutLinstor = true;
    world.pod('debug', 'w2', { metadata: { ownerReferences: [] } });
    const planned = (await cluster.findings(NODES)).filter(({ topic }) => topic !== 'proxmox' && topic !== 'template');
    const { blockers, warnings } = (await inspect()).replacement;
    assert.equal(blockers.length, 2);
    assert.deepEqual([...blockers, ...warnings].map(published), planned.map(published));
  });

  it('counts a volume on the system disk as lost in a replacement, and one on a data disk as kept', async () => {
    photosOn('w1', '/var/mnt/data/photos');
    assert.deepEqual(await verdicts(), [true, false]);
    world.machine('w1').userVolumes = ['data'];
    assert.deepEqual(await verdicts(), [true, true]);
    assert.match(await text(), /The data of local volumes on w1 stays on a data disk/);
    world.machine('w1').reachable = false;
    assert.deepEqual(await verdicts(), [true, false]);
    assert.match(await text(), /The disks of w1: Talos did not answer/);
  });

  it('does not count a workload as down whose pods the drain moves one by one', async () => {
    deploy(world, 'Deployment', 'pair', ['w1', 'w1']);
    deploy(world, 'Deployment', 'single', ['w1']);
    world.pod('backup', 'w1', { metadata: of('Job', 'backup') });
    const { outages } = await inspect();
    assert.deepEqual(
      outages.map(({ workload }) => workload),
      ['Deployment default/single'],
    );
  });

  it('does not excuse a broken node because its name comes first', async () => {
    world.ready('c1', false);
    assert.match(await text(), /✗ [^✗]*c1 is not Ready: kubelet is down/);
    assert.doesNotMatch(await text(), /Only in place/);
  });

  it('checks the path to the releases that are named', async () => {
    assert.deepEqual(await verdicts({ talos: 'v1.14.0' }), [true, true]);
    assert.match(
      await text({ talos: 'v1.15.0' }),
      /✗ c1 cannot go .* applies to c2, c3, w1, w2 and w3\. Install v1.14 first/,
    );
    assert.ok((await blockerCodes({ kubernetes: 'v1.37.0' })).includes('kubernetes-unsupported'));
    assert.ok((await blockerCodes({ talos: 'v1.5.0' })).includes('talos-unsupported'));
  });

  it('is not ready if etcd could not be checked', async () => {
    for (const name of NODES) world.machine(name).reachable = false;
    assert.deepEqual(await verdicts(), [false, false]);
    assert.match(await text(), /\? etcd and the API servers: .*In place: not known/);
  });

  it('does not blame an API server for a kubeconfig that was made for a proxy', async () => {
    world.machine('c2').apiTrouble = '/readyz answers 401';
    assert.deepEqual(await verdicts(), [true, true]);
    assert.match(await text(), /- The API server at \S+: .*answers 401/);
  });

  it('sends no dry run to a cluster that does not run Talos', async () => {
    for (const name of NODES) node(name).status.nodeInfo.osImage = 'Ubuntu 24.04';
    world.kubernetes.onDryRun = () => assert.fail('a dry run');
    await assert.rejects(inspect(), /runs Talos.*--context/);
  });

  describe('with LINSTOR', () => {
    beforeEach(() => {
      const labels = { 'app.kubernetes.io/component': 'linstor-controller' };
      world.pod('controller', 'w1', { metadata: of('Deployment', 'linstor', labels) });
      for (const name of ['w1', 'w2']) world.linstor.replica('pvc-1', name);
    });

    it('finds the controller, and only reads from it', async () => {
      const { kubernetes, talos, linstor } = world;
      const answers: Record<string, unknown> = {
        '/v1/nodes': await linstor.nodes(),
        '/v1/view/resources': await linstor.resources(),
        '/v1/view/storage-pools': await linstor.pools(),
        '/v1/resource-definitions': await linstor.definitions(),
        '/v1/controller/version': { rest_api_version: await linstor.restVersion() },
        '/v1/controller/properties': {},
      };
      const methods = new Set<string | undefined>();
      const server = createServer(({ method, url = '' }, response) => {
        methods.add(method);
        response.end(JSON.stringify(answers[url] ?? []));
      });
      await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
      kubernetes.openPort = () => Promise.resolve(connect((server.address() as AddressInfo).port, '127.0.0.1'));
      const clients = { kubernetes, talos, apiServers: talos.apiServers };
      const found = await inspectCluster(clients, {}, realClock).finally(() => server.close());
      assert.deepEqual([found.inPlace.ready, found.replacement.ready, [...methods]], [true, true, ['GET']]);
      assert.match(inspectionText('home', found), /The data of LINSTOR on w1, w2 stays on a data disk/);
    });

    it('is not ready if the controller does not answer', async () => {
      assert.deepEqual(await verdicts(), [false, false]);
      assert.match(await text(), /None found, but see NOT CHECKED.*\? The volumes in LINSTOR/);
    });
  });

  describe('with a kubeconfig that may only read', () => {
    const refuseDryRuns = (why: string): void => {
      deploy(world, 'Deployment', 'web', ['w1', 'w2']);
      world.kubernetes.onDryRun = (path) => {
        throw new KubernetesError(403, 'Forbidden', why, path);
      };
    };

    it('says that admission was not asked', async () => {
      refuseDryRuns('pods "web-0" is forbidden: User "me" cannot create resource "pods/eviction"');
      assert.deepEqual(await verdicts(), [true, true]);
      assert.match(await text(), /refuses evictions: this kubeconfig .*dry runs/);
    });

    it('does not take the refusal of a webhook for a missing permission', async () => {
      refuseDryRuns('admission webhook "no.example.com" denied the request');
      assert.deepEqual(await verdicts(), [false, false]);
    });

    it('is not ready if it may not read a storage system that is installed', async () => {
      forbid(/longhorn/);
      assert.deepEqual(await verdicts(), [false, false]);
      assert.match(await text(), /\? .*\.longhorn\.io: this kubeconfig may not read them/);
      world.kubernetes.readAny = () => Promise.resolve(undefined);
      assert.deepEqual(await verdicts(), [true, true]);
    });

    it('names all basic kinds that it may not read, instead of reporting no data at risk', async () => {
      forbid(/persistentvolumes|storageclasses/);
      await assert.rejects(inspect(), /may not list persistentvolumes, storageclasses\.storage\.k8s\.io/);
    });
  });

  it('has a client that refuses every write', async () => {
    const client = readOnly(world.kubernetes, { kinds: new Set(), dryRuns: false });
    const leases = '/apis/coordination.k8s.io/v1/namespaces/kube-system/leases';
    await assert.rejects(client.create(leases, {}), /must not write/);
    await assert.rejects(client.replace(`${leases}/prox-ops-rollout`, {}), /must not write/);
    await assert.rejects(client.patch('/api/v1/nodes/w1', {}), /must not write/);
    await assert.rejects(client.delete('/api/v1/nodes/w1'), /must not write/);
  });
});
