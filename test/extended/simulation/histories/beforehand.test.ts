import assert from 'node:assert/strict';
import { eventText } from '../../../../driver/show/text';
import { edited, StackView } from '../../../simulation/histories/edits';
import { ProxmoxHistory } from '../../../simulation/histories/proxmoxHistory';
import { SimulatedHistory } from '../../../simulation/histories/simulatedSite';

describe('what prox-ops says before a change', () => {
  let site: SimulatedHistory;

  beforeEach(() => void (site = new SimulatedHistory(true)));
  afterEach(() => assert.deepEqual(site.violations(), []));

  const set = (key: string, value?: unknown) => void (site.text = edited(site.text, [{ key, value }]));
  const release = (talos: string, kubernetes = 'v1.34.1') => ops('release', talos, '--kubernetes', kubernetes);
  const codes = async (of: 'blockers' | 'warnings') => (await site.plan())![of].map(({ code }) => code);

  async function ops(...args: string[]) {
    const { exitCode, output } = await site.run(args);
    assert.equal(exitCode, 0, [output, ...site.site.events.slice(-5).map((event) => eventText(event))].join('\n'));
  }

  async function firstWords(...args: string[]) {
    const before = site.site.events.length;
    await ops(...args);
    const events = site.site.events.slice(before);
    return JSON.stringify(events.find(({ type }) => ['preflight', 'node.started'].includes(type)));
  }

  it('says that the API stops before a reboot of the only control plane', async () => {
    for (const node of ['c1', 'c2']) set(`nodes.${node}`);
    await ops('roll');
    assert.match(await firstWords('reboot', 'c3'), /only-control-plane/);
  });

  for (const command of ['reboot', 'rollback'])
    it(`refuses a ${command} that would lose the data in an emptyDir, until that loss is named`, async () => {
      await release('v1.12.5');
      await ops('roll');
      const { api } = site.site.world;
      const { metadata, spec } = api
        .all('/api/v1/pods')
        .find((pod) => pod.metadata.ownerReferences[0].kind === 'ReplicaSet');
      const volumes = [{ name: 'uploads', emptyDir: {} }];
      const containers = [{ name: 'main', volumeMounts: [{ name: 'uploads', mountPath: '/srv/uploads' }] }];
      api.change(`/api/v1/namespaces/${metadata.namespace}/pods/${metadata.name}`, { spec: { volumes, containers } });
      const { exitCode, begun, output } = await site.run([command, spec.nodeName]);
      assert.deepEqual([exitCode, begun], [2, []], output);
      set('rollout.expendableVolumes', [/expendableVolumes=(emptyDir:\S+)/.exec(output)?.[1]]);
      assert.match(await firstWords(command, spec.nodeName), /empty-dir-data-lost/);
    });

  it('rolls a node back in place if a new VM would lose a change by hand', async () => {
    await release('v1.12.5');
    await ops('roll');
    await site.byHand('w2', { what: 'memory', memory: 9216 });
    await ops('rollback', 'w2');
    const { talos, memory } = (await site.nodes())['w2']!;
    assert.deepEqual([talos, memory], ['v1.12.4', 9216]);
  });

  it('refuses a rollback whose new VM would lose a change by hand, and names both ways out', async () => {
    await release('v1.12.5', 'v1.34.2');
    await ops('roll');
    await site.byHand('w2', { what: 'memory', memory: 9216 });
    const { exitCode, output } = await site.run(['rollback', 'w2']);
    assert.deepEqual([exitCode, /has 9216.*To keep it.*memory: 9216.*To undo it/s.test(output)], [2, true], output);
  });

  it('begins with a node under pressure whose change gives it more room', async () => {
    const { machines } = site.site.world;
    machines.of('w2')!.broken = 'memory';
    machines.restartKubelet(machines.of('w2')!);
    set('roles.worker.memory', 12288);
    const { nodes, blockers } = (await site.plan())!;
    assert.deepEqual([nodes[0]?.name, blockers], ['w2', []]);
  });

  it('says that a rollback gives the node a new VM, and how to end the rollback', async () => {
    await release('v1.12.5');
    await ops('roll');
    const before = site.site.events.length;
    await ops('rollback', 'w2');
    const lines = site.site.events.slice(before).map((event) => eventText(event));
    assert.match(lines.join('\n'), /a new VM for w2.*rollback w2 --clear/s);
  });

  it('says that the only API server restarts for a new Kubernetes and for a flag', async () => {
    for (const node of ['c1', 'c2']) set(`nodes.${node}`);
    await ops('roll');
    const { text } = site;
    await release('v1.12.4', 'v1.34.2');
    assert.ok((await codes('warnings')).includes('only-api-server'));
    site.text = text;
    set('talos.patches.controlplane', [{ cluster: { apiServer: { extraArgs: { v: '2' } } } }]);
    assert.deepEqual(await codes('warnings'), ['only-api-server']);
  });

  for (const strategy of ['replace', 'in-place'])
    it(`names the control plane after which a minor release of Kubernetes has no way back (${strategy})`, async () => {
      set('rollout.strategy', strategy);
      await release('v1.12.4', 'v1.34.2');
      assert.equal((await codes('warnings')).includes('kubernetes-no-way-back'), false);
      await release('v1.12.4', 'v1.35.0');
      const { warnings, nodes } = (await site.plan())!;
      const last = nodes.filter(({ name }) => name.startsWith('c'))[2]!;
      const named = warnings.filter(({ code }) => code === 'kubernetes-no-way-back').map(({ node }) => node);
      assert.deepEqual(named, [last.name]);
    });

  for (const removed of [[], ['c1', 'c2']])
    it(`shows how one of ${3 - removed.length} control planes gets another address`, async () => {
      for (const node of removed) set(`nodes.${node}`);
      await ops('roll');
      set('nodes.c3.address', '127.251.0.44');
      assert.deepEqual(await codes('blockers'), ['control-plane-address']);
      set('nodes.c4', { ...new StackView(site.text).nodes['c3'], vmId: 144 });
      set('nodes.c3');
      await ops('roll', '--nodes', 'c4');
      await ops('roll');
      assert.deepEqual((await site.status()).differences, []);
    });

  /** What the key `taints` of a worker becomes. The simulation does not render that key. */
  function taint(node: string, effect: string) {
    const registerWithTaints = [{ key: 'photos', value: 'only', effect }];
    set(`nodes.${node}.patches`, [{ machine: { kubelet: { extraConfig: { registerWithTaints } } } }]);
  }

  it('names the pods that a taint stops', async () => {
    await ops('roll');
    taint('w1', 'NoExecute');
    assert.ok((await codes('warnings')).includes('pods-lose-node'));
    taint('w1', 'NoSchedule');
    assert.deepEqual(await codes('warnings'), []);
  });

  it('blocks a taint that would delete a database in an emptyDir, until that loss is named', async () => {
    await ops('roll');
    const { api } = site.site.world;
    const { metadata } = api.all('/api/v1/pods').find(({ spec }) => spec?.nodeName === 'w1')!;
    const volumeMounts = [{ name: 'db', mountPath: '/var/lib/mysql' }];
    const spec = { volumes: [{ name: 'db', emptyDir: {} }], containers: [{ name: 'main', volumeMounts }] };
    api.change(`/api/v1/namespaces/${metadata.namespace}/pods/${metadata.name}`, { spec });
    taint('w1', 'NoExecute');
    assert.deepEqual(await codes('blockers'), ['empty-dir-data-lost']);
    set('rollout.expendableVolumes', [`emptyDir:${metadata.namespace}/*`]);
    assert.deepEqual(await codes('blockers'), []);
  });

  it('names a pod that tolerates a taint only for a while', async () => {
    await ops('roll');
    const { api } = site.site.world;
    taint('w1', 'NoExecute');
    const warnsWith = async (...tolerations: object[]) => {
      for (const { metadata } of api.all('/api/v1/pods'))
        api.change(`/api/v1/namespaces/${metadata.namespace}/pods/${metadata.name}`, { spec: { tolerations } });
      return (await codes('warnings')).includes('pods-lose-node');
    };
    const always = { operator: 'Exists', effect: 'NoExecute' };
    assert.equal(await warnsWith(always), false);
    assert.equal(await warnsWith({ ...always, tolerationSeconds: 60 }), true);
    assert.equal(await warnsWith({ ...always, tolerationSeconds: 0 }), true);
    assert.equal(await warnsWith({ ...always, key: 'other', tolerationSeconds: 60 }, always), false);
  });

  it('names a workload that no node takes after a taint, or without a label', async () => {
    await ops('roll');
    const { api } = site.site.world;
    const { metadata, spec } = api
      .all('/api/v1/pods')
      .find((pod) => pod.metadata.ownerReferences[0].kind === 'ReplicaSet');
    const [labels, own] = [{ room: 'cellar' }, `nodes.${spec.nodeName}`];
    const fate = async () =>
      (await site.plan())!.warnings.find(({ code }) => code === 'workload-loses-node')?.message ?? '';
    set(`${own}.labels`, labels);
    await ops('roll');
    api.change(`/api/v1/nodes/${spec.nodeName}`, { metadata: { labels } });
    api.change(`/api/v1/namespaces/${metadata.namespace}/pods/${metadata.name}`, { spec: { nodeSelector: labels } });
    taint(spec.nodeName, 'NoExecute');
    assert.match(await fate(), /will be stopped.*photos=only/);
    for (const key of ['patches', 'labels']) set(`${own}.${key}`);
    assert.match(await fate(), /once its pod on \w+ ends/);
  });

  it('shows the new size of a data disk, with and without a new VM', async () => {
    site = await ProxmoxHistory.start({ system: 'ceph', data: 'ceph' });
    for (const size of [400, [400, 20]]) {
      set('nodes.w1.hardware.dataDisk', size);
      assert.match(JSON.stringify(await site.plan()), /"setting":"scsi1.size","live":"\d+","next":"400"/);
    }
  });
});
