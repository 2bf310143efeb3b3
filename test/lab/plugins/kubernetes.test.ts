import assert from 'node:assert/strict';
import { join } from 'node:path';
import type { V1Node } from '@kubernetes/client-node';
import { FIRST_CNI, helmRecords, prepareFirstRelease } from '../../../operations/src/addOns/firstRelease';
import { PROGRAMS } from '../../../lab/kubernetes/index.js';
import { KUBELET_LABEL } from '../../../lab/kubernetes/names.js';
import { KubernetesProvider } from '../../../lab/plugins/kubernetes/provider.js';
import { UNKNOWN } from '../../../lab/plugins/protocol/values.js';
import type { PropertyMap } from '../../../lab/plugins/protocol/values.js';
import { labRoot } from '../../../lab/locations.js';
import { ensureTools } from '../../../tools/index.js';
import { makePki, plan, Stage, until } from '../kubernetes/support.js';
import { settings } from './kubernetes-settings.js';
import { ownTemporaryFolder } from './own-temporary-folder.js';
import { PluginClient } from './plugin-client.js';

const NAMESPACE = 'kubernetes:core/v1:Namespace';
const CONFIG = 'kubernetes:core/v1:ConfigMap';
const ROLE = 'kubernetes:rbac.authorization.k8s.io/v1:ClusterRole';
const RUNTIME = 'kubernetes:node.k8s.io/v1:RuntimeClass';
const LEASE = 'kubernetes:coordination.k8s.io/v1:Lease';
const RELEASE = 'kubernetes:helm.sh/v3:Release';

describe('kubernetes plugin on the real control plane', () => {
  ownTemporaryFolder();
  let stage: Stage;
  let plugin: PluginClient;
  let kubeconfig: string;

  before(async () => {
    process.env['PROX_OPS_PLUGIN_POLL_MS'] = '15';
    stage = new Stage(106, await ensureTools(PROGRAMS));
    const nodes = plan(stage.network, 1, 1);
    for (const node of nodes) stage.machines.build(node);
    stage.machines.setServing('cp-1');
    await stage.cluster.bootstrap({ ...(await makePki(stage.network, stage.virtualAddress)), flannel: false });
    for (const machine of stage.machines.running()) stage.cluster.kubeletUp(machine);
    kubeconfig = await stage.cluster.adminKubeconfig();
    plugin = await PluginClient.start(new KubernetesProvider(), settings(kubeconfig));
  });

  after(async () => {
    plugin?.close();
    await stage?.close();
    delete process.env['PROX_OPS_PLUGIN_POLL_MS'];
  });

  const make = async (type: string, news: PropertyMap) => {
    const { inputs } = await plugin.check(type, news);
    return { ...(await plugin.create(type, inputs)), inputs };
  };

  const config = (data: PropertyMap, more: PropertyMap = {}): PropertyMap => ({
    apiVersion: 'v1',
    kind: 'ConfigMap',
    metadata: { name: 'settings', namespace: 'default', ...more },
    data,
  });

  it('creates an object, finds no drift, and waits until it is deleted', async () => {
    const made = await make(NAMESPACE, { apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'plugin' } });
    assert.equal(made.id, 'plugin');
    assert.equal((await plugin.diff(NAMESPACE, made, made.inputs)).changes, false);
    const seen = await plugin.read(NAMESPACE, made, made.inputs);
    assert.deepEqual(seen?.inputs, made.inputs);
    await plugin.delete(NAMESPACE, made);
    assert.equal(await plugin.read(NAMESPACE, made, made.inputs), undefined);
  });

  it('changes data and labels in place, and replaces an object with another name', async () => {
    const made = await make(CONFIG, config({ a: '1' }));
    const data = await plugin.diff(CONFIG, made, config({ a: '2' }));
    assert.deepEqual([data.detail, data.replaces], [{ 'data.a': 'UPDATE' }, []]);
    const renamed = await plugin.diff(CONFIG, made, config({ a: '1' }, { name: 'other' }));
    assert.deepEqual([renamed.replaces, renamed.deleteBeforeReplace], [['metadata'], false]);
    const labelled = config({ a: '1' }, { labels: { 'example.com/x': 'y' } });
    const labels = await plugin.diff(CONFIG, made, labelled);
    assert.deepEqual(labels.replaces, []);
    const changed = await plugin.update(CONFIG, made, labelled);
    assert.equal((await plugin.diff(CONFIG, changed, labelled)).changes, false);
    const removed = await plugin.update(CONFIG, changed, config({ a: '1' }));
    assert.equal((removed.properties['metadata'] as PropertyMap)['labels'], undefined);
    await plugin.delete(CONFIG, removed);
  });

  it('with its default settings, replaces a changed ConfigMap and does not take over an object', async () => {
    const plain = await PluginClient.start(new KubernetesProvider(), { kubeconfig });
    try {
      const inputs = config({ a: '1' });
      const made = await plain.create(CONFIG, inputs);
      assert.deepEqual((await plain.diff(CONFIG, made, config({ a: '2' }))).replaces, ['data']);
      await assert.rejects(plain.create(CONFIG, inputs), /already exists/);
      await plain.delete(CONFIG, made);
    } finally {
      plain.close();
    }
  });

  it('supports any kind: cluster roles, runtime classes, leases', async () => {
    const rules = [{ apiGroups: [''], resources: ['pods'], verbs: ['get'] }];
    const role = await make(ROLE, {
      apiVersion: 'rbac.authorization.k8s.io/v1',
      kind: 'ClusterRole',
      metadata: { name: 'r' },
      rules,
    });
    const runtime = await make(RUNTIME, {
      apiVersion: 'node.k8s.io/v1',
      kind: 'RuntimeClass',
      metadata: { name: 'nvidia' },
      handler: 'nvidia',
    });
    const lease = await make(LEASE, {
      apiVersion: 'coordination.k8s.io/v1',
      kind: 'Lease',
      metadata: { name: 'l', namespace: 'default' },
      spec: { holderIdentity: 'me' },
    });
    assert.deepEqual([role.id, runtime.id, lease.id], ['r', 'nvidia', 'default/l']);
    for (const [type, made] of [
      [ROLE, role],
      [RUNTIME, runtime],
      [LEASE, lease],
    ] as const) {
      assert.equal((await plugin.diff(type, made, made.inputs)).changes, false);
      await plugin.delete(type, made);
    }
  });

  it('takes over an object that exists already, but not the fields of another manager', async () => {
    const made = await make(CONFIG, config({ a: '1' }));
    assert.equal((await make(CONFIG, config({ a: '1' }))).id, made.id);
    const other = config({ a: '2' }, { annotations: { 'pulumi.com/patchFieldManager': 'other' } });
    await assert.rejects(make(CONFIG, other), /field conflict detected[^]*pulumi-kubernetes/);
    await plugin.delete(CONFIG, made);
  });

  it('lets the server check a preview, and keeps unknown values', async () => {
    const planned = await plugin.create(CONFIG, config({ a: '1' }), true);
    assert.equal(planned.id, '');
    assert.equal(await plugin.read(CONFIG, { id: 'default/settings', properties: {} }, config({})), undefined);
    const later = await plugin.create(CONFIG, config({ a: UNKNOWN }), true);
    assert.equal((later.properties['data'] as PropertyMap)['a'], UNKNOWN);
  });

  describe('a Helm release on a cluster without a network', () => {
    const inputs: PropertyMap = {
      name: 'cilium',
      namespace: 'kube-system',
      description: 'installed by prox-ops',
      chart: join(labRoot(), 'charts', 'cilium'),
      values: { kubeProxyReplacement: true },
    };

    it('loads the chart in every check, and fails if it does not exist', async () => {
      assert.equal((await plugin.check(RELEASE, inputs)).inputs['version'], '1.20.1');
      const { failures } = await plugin.check(RELEASE, { ...inputs, chart: 'nowhere' });
      assert.match(failures.join(), /chart: path "nowhere" not found; check the chart name/);
    });

    it('makes nodes Ready only when its pods run', async () => {
      const connection = await stage.connect();
      const nodes = '/api/v1/nodes';
      const isUp = ({ metadata }: V1Node) => metadata?.labels?.[KUBELET_LABEL] !== undefined;
      await until<V1Node>(connection, nodes, (found) => found.length === 2 && found.every(isUp));
      assert.deepEqual(
        ['cp-1', 'worker-1'].map((node) => stage.cluster.nodeReady(node)),
        [false, false],
      );
      const made = await plugin.create(RELEASE, (await plugin.check(RELEASE, inputs)).inputs);
      assert.equal(made.id, 'kube-system/cilium');
      await until(connection, nodes, () => ['cp-1', 'worker-1'].every((node) => stage.cluster.nodeReady(node)));
    });

    it('cannot be installed twice, until the record of a killed first install is deleted', async () => {
      const again = async () => plugin.create(RELEASE, (await plugin.check(RELEASE, inputs)).inputs);
      await assert.rejects(again(), /cannot re-use a name that is still in use/);
      await prepareFirstRelease(FIRST_CNI, helmRecords(FIRST_CNI, kubeconfig));
      assert.equal((await again()).id, 'kube-system/cilium');
    });
  });
});
