import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { watch } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import {
  ApiextensionsV1Api,
  CoreV1Api,
  type KubernetesObject,
  KubernetesObjectApi,
  makeInformer,
  NodeV1Api,
  PatchStrategy,
  type V1NodeStatus,
  type V1ResourceQuota,
} from '@kubernetes/client-node';
import { staleRecords } from '../../driver/features/orphans/dnsRecords';
import type { Lease } from '../../operations/src/clients/kubernetesObjects';
import { connect } from '../../operations/src/clients/session';
import { type Clock, type LifecycleInputs } from '../../operations/src/runtime/contract/contract';
import { followFlux } from '../../operations/src/checks/flux';
import { leave } from '../../operations/src/migrations/storedProviders';
import { realClock } from '../../operations/src/runtime/time/clock';
import { removeNode } from '../../operations/src/lifecycle/steps';
import { trustProxmoxCertificate } from '../../operations/src/clients/proxmox/request';
import { toLease } from '../../operations/src/lease/leaseRecord';
import { storeOf } from '../../operations/src/storage/guard';
import { longhorn, longhornVolume } from '../support/disk-storage';
import {
  adminConfig,
  DRIVER_USER,
  driverRequests,
  tableLines,
  withRules,
  writeDriverKubeconfig,
} from '../support/driver-identity';
import { setKey } from '../support/engine-cluster';
import { assertInvariants } from '../support/invariants';
import { useCluster } from '../support/lab-suite';
import { savedVariables } from '../support/variables';

const NODES = ['k8s-ctrl-1', 'k8s-ctrl-2', 'k8s-ctrl-3', 'k8s-work-1', 'k8s-work-2', 'k8s-work-4'];
const LINSTOR = 'piraeus-datastore';
/** How much faster the clock of `fast()` runs. */
const FASTER = 50;

/** Kinds of Flux sources that the lab does not define, by plural. */
const OTHER_SOURCES = { ocirepositories: 'OCIRepository', helmrepositories: 'HelmRepository', buckets: 'Bucket' };

interface SatelliteConfiguration {
  nodeAffinity: { nodeSelectorTerms: { matchExpressions: { values: string[] }[] }[] };
  storagePools: { name: string; source: { hostDevices: string[] } }[];
}

/** The driver reaches LINSTOR's controller only through the API server here. */
describe('add-ons on the real engine and API server', () => {
  const options = { base: 140, nodes: NODES, rollout: { suspendFlux: ['apps'] }, auditedUsers: [DRIVER_USER] };
  const engine = useCluster(options, () => setKey(engine, 'linstor.url', undefined));
  let folder: string;
  let driverKubeconfig: string;
  const restoreVariables = savedVariables();

  before(async () => {
    folder = mkdtempSync(join(tmpdir(), 'prox-ops-addons-'));
    driverKubeconfig = join(folder, 'driver.kubeconfig');
  });

  after(async () => {
    restoreVariables();

    rmSync(folder, { recursive: true, force: true });
  });

  it('schedules pods of the RuntimeClass on the GPU node', async () => {
    const api = (await adminConfig(engine)).makeApiClient(NodeV1Api);
    const { handler, scheduling } = await api.readRuntimeClass({ name: 'nvidia' });
    assert.deepEqual([handler, scheduling?.nodeSelector], ['nvidia', { 'nvidia.com/gpu.present': 'true' }]);
  });

  it('shows no difference for a field that Flux owns, even after a refresh', async () => {
    const objects = KubernetesObjectApi.makeApiClient(await adminConfig(engine));
    const body = {
      apiVersion: 'node.k8s.io/v1',
      kind: 'RuntimeClass',
      metadata: { name: 'nvidia', labels: { 'kustomize.toolkit.fluxcd.io/name': 'apps' } },
      handler: 'nvidia',
      scheduling: { nodeSelector: { 'nvidia.com/gpu.present': 'true', 'example.com/pool': 'ai' } },
    };
    await objects.patch(body, undefined, undefined, 'flux', true, PatchStrategy.ServerSideApply);
    const preview = await engine.pulumi(['preview', '--refresh', '--expect-no-changes']);
    assert.equal(preview.code, 0, preview.output);
  });

  it('sets the host devices of the satellites once Piraeus has defined their kind', async () => {
    await definePiraeus();
    setKey(engine, 'addons', { linstorHostDevices: ['/dev/sdb'] });
    const up = await engine.proxOps('up');
    assert.equal(up.code, 0, up.output);
    const objects = KubernetesObjectApi.makeApiClient(await adminConfig(engine));
    const metadata = { name: 'prox-ops-host-devices' };
    const found = await objects.read({ apiVersion: 'piraeus.io/v1', kind: 'LinstorSatelliteConfiguration', metadata });
    const { spec } = found as unknown as { spec: SatelliteConfiguration };
    const [pool] = spec.storagePools;
    assert.deepEqual([pool?.name, pool?.source.hostDevices], ['lvm-thick', ['/dev/sdb']]);
    const [term] = spec.nodeAffinity.nodeSelectorTerms;
    assert.deepEqual(
      term?.matchExpressions.flatMap(({ values }) => values).sort(),
      NODES.filter((name) => name.startsWith('k8s-work')),
    );
    const again = await engine.pulumi(['preview', '--refresh', '--expect-no-changes']);
    assert.equal(again.code, 0, again.output);
  });

  it('replaces a control plane and a worker with only the permissions of the driver’s role', async () => {
    await pinnedVolume('k8s-work-1');
    await writeDriverKubeconfig(engine, driverKubeconfig);
    const released = await engine.proxOps('release', 'v1.12.4');
    assert.equal(released.code, 0, released.output);
    const given = { PROX_OPS_KUBECONFIG: driverKubeconfig };
    const roll = await engine.proxOpsWith(given, 'roll', '--yes', '--nodes', 'k8s-ctrl-2', 'k8s-work-1');
    assert.equal(roll.code, 0, roll.output);
    const status = await engine.proxOpsWith(given, 'status');
    assert.equal(status.code, 0, status.output);
    const orphans = await engine.proxOpsWith(given, 'orphans');
    assert.equal(orphans.code, 0, orphans.output);
    const verify = await engine.proxOpsWith(given, 'verify', '--json');
    assert.ok(verify.code === 0 || verify.code === 2, verify.output);
    const { refused, unknown } = driverRequests(engine);
    assert.deepEqual({ refused, unknown }, { refused: [], unknown: [] });
    await assertInvariants(engine);
  });

  it('keeps the add-ons in the state during a roll', async () => {
    const preview = await engine.pulumi(['stack', 'export']);
    const { deployment } = JSON.parse(preview.stdout) as { deployment: { resources: { type: string }[] } };
    const types = deployment.resources.map(({ type }) => type);
    for (const kind of [
      'core/v1:ServiceAccount',
      'rbac.authorization.k8s.io/v1:ClusterRole',
      'node.k8s.io/v1:RuntimeClass',
    ])
      assert.ok(types.includes(`kubernetes:${kind}`), kind);
  });

  describe('permissions that a rollout rarely needs', () => {
    let inputs: LifecycleInputs;

    before(async () => {
      inputs = await healthGateInputs('k8s-work-2');
      process.env.PROX_OPS_KUBECONFIG = driverKubeconfig;
      const { PATH, NODE_EXTRA_CA_CERTS = '' } = engine.lab.processEnvironment();
      process.env.PATH = PATH;
      trustProxmoxCertificate(readFileSync(NODE_EXTRA_CA_CERTS, 'utf8'));
    });

    const context = { report: () => undefined, runId: 'test', holder: 'test@here:1' };

    it('allow deleting the Node object of a removed node', async () => {
      const core = (await adminConfig(engine)).makeApiClient(CoreV1Api);
      await core.createNode({ body: { metadata: { name: 'gone' } } });
      await core.replaceNodeStatus({ name: 'gone', body: { metadata: { name: 'gone' }, status: lastSeen(inputs) } });
      const node = { ...inputs.node, name: 'gone', vmId: 7999, role: 'worker' as const };
      await removeNode({ ...inputs, node }, context);
      await assert.rejects(core.readNode({ name: 'gone' }), /404/);
    });

    it('allow health to name the quota that refuses its network probe', async () => {
      const core = (await adminConfig(engine)).makeApiClient(CoreV1Api);
      const metadata = { name: 'no-pods', namespace: 'kube-system' };
      await core.createNamespacedResourceQuota({
        namespace: 'kube-system',
        body: { metadata, spec: { hard: { pods: '0' } } },
      });
      await quotaCounted(core);
      const health = await engine.proxOpsWith({ PROX_OPS_KUBECONFIG: driverKubeconfig }, 'health');
      await core.deleteNamespacedResourceQuota({ ...metadata });
      assert.equal(health.code, 2, health.output);
      assert.match(health.stdout, /exceeded quota: no-pods/);
    });

    it('need both verbs of the port-forward rule to reach LINSTOR’s controller', async () => {
      for (const verb of ['get', 'create']) {
        await withRules(
          engine,
          LINSTOR,
          (role) => ({ ...role, rules: (role.rules ?? []).map((rule) => ({ ...rule, verbs: [verb] })) }),
          async () => {
            const { linstor } = await connect(inputs.access, realClock);
            await assert.rejects(linstor?.nodes() ?? assert.fail(), /403|orbidden/);
          },
        );
      }
      const { linstor } = await connect(inputs.access, realClock);
      assert.ok(((await linstor?.nodes()) ?? []).length > 0);
    });

    it('allow taking over the lease of a run on another machine', async () => {
      await foreignLease();
      // The clock that lets the lease expire would also end the health checks.
      const settings = { ...inputs.settings, healthCheckTimeout: 30 * FASTER };
      await leave('turn', { ...inputs, settings }, { ...context, clock: fast() });
    });

    it('allow watching all kinds of Flux objects, as a rebuild does', async () => {
      for (const [plural, kind] of Object.entries(OTHER_SOURCES))
        await define({ plural, kind, group: 'source.toolkit.fluxcd.io', scope: 'Namespaced' });
      const { kubernetes } = await connect(inputs.access, realClock);
      const ends = new AbortController();
      const following = followFlux(kubernetes, { clock: fast(), signal: ends.signal }, () => undefined);
      const plurals = ['gitrepositories', 'kustomizations', 'helmreleases', ...Object.keys(OTHER_SOURCES)];
      await requested(plurals.map((plural) => `watch ${plural}`));
      ends.abort();
      await following;
    });

    it('allow keeping Longhorn from copying replicas, and giving it the disks of a new machine', async () => {
      const [one, two] = ['k8s-work-1', 'k8s-work-2'];
      await longhorn(engine, [one, two]);
      await longhornVolume(engine, 'pvc-double', [one, two]);
      const { kubernetes } = await connect(inputs.access, realClock);
      const path = '/apis/longhorn.io/v1beta2/namespaces/longhorn-system';
      for (const [object, key, away] of [
        ['longhorn-system/node-drain-policy', 'value', 'always-allow'],
        ['longhorn-system/pvc-double', 'staleReplicaTimeout', '60'],
      ] as const) {
        const setting = { system: 'Longhorn', object, key, away };
        await storeOf(setting).writeSetting({ kubernetes }, setting, away);
        assert.equal(await storeOf(setting).readSetting({ kubernetes }, setting), away);
      }
      await kubernetes.patch(`${path}/nodes/${one}`, { spec: { disks: { default: { allowScheduling: false } } } });
      await kubernetes.delete(`${path}/replicas/pvc-double-r-${one}`);
    });

    it('allow reading the applications of Argo CD', async () => {
      await define({ plural: 'applications', kind: 'Application', group: 'argoproj.io', scope: 'Namespaced' });
      const { kubernetes } = await connect(inputs.access, realClock);
      assert.deepEqual((await kubernetes.list('/apis/argoproj.io/v1alpha1/applications')) ?? [], []);
      await requested(['list applications']);
    });

    it('allow reading the databases of CloudNativePG', async () => {
      await define({ plural: 'clusters', kind: 'Cluster', group: 'postgresql.cnpg.io', scope: 'Namespaced' });
      const { kubernetes } = await connect(inputs.access, realClock);
      assert.deepEqual((await kubernetes.list('/apis/postgresql.cnpg.io/v1/clusters')) ?? [], []);
      await requested(['list clusters']);
    });

    it('allow reading the tolerations of a LinstorCluster, and one claim as a driver of 0.3.0 does', async () => {
      await define({ plural: 'linstorclusters', kind: 'LinstorCluster', group: 'piraeus.io', scope: 'Cluster' });
      const { kubernetes } = await connect(inputs.access, realClock);
      assert.equal(await kubernetes.get('/api/v1/namespaces/default/persistentvolumeclaims/gone'), undefined);
      assert.deepEqual((await kubernetes.list('/apis/piraeus.io/v1/linstorclusters')) ?? [], []);
      await requested(['get persistentvolumeclaims', 'list linstorclusters']);
    });

    it('allow looking for the DNS records of a machine that is gone', async () => {
      const kubernetes = async () => (await connect(inputs.access, realClock)).kubernetes;
      const found = await staleRecords([{ name: 'gone', address: '' }], { kubernetes, nameservers: [] });
      assert.deepEqual(found, { leftovers: [], unknown: [] });
      await requested(['list dnsendpoints']);
    });

    it('are exactly those that the driver uses', () => {
      const { used, unknown } = driverRequests(engine);
      assert.deepEqual(unknown, []);
      // A port-forward needs `create` as well, but the audit log has only the `get` of its WebSocket.
      const granted = tableLines().filter((line) => line !== 'create pods/portforward');
      assert.deepEqual([...used].sort(), [...new Set(granted)].sort());
    });
  });

  function fast(): Clock {
    const start = Date.now();
    return {
      now: () => start + (Date.now() - start) * FASTER,
      elapsed: () => (Date.now() - start) * FASTER,
      delay: (ms, signal) => realClock.delay(ms / FASTER, signal),
    };
  }

  /** Resolves once the API server's audit log has all of these requests of the driver. */
  async function requested(lines: string[]): Promise<void> {
    const asked = () => {
      const { used } = driverRequests(engine);
      return lines.every((line) => used.has(line));
    };
    const changes = watch(engine.lab.parts.kubernetes.auditLog)[Symbol.asyncIterator]();
    while (!asked()) await changes.next();
    await changes.return?.();
  }

  /** Resolves when the quota is active: the controller has counted it once. */
  async function quotaCounted(core: CoreV1Api): Promise<void> {
    const path = '/api/v1/namespaces/kube-system/resourcequotas';
    const list = () => core.listNamespacedResourceQuota({ namespace: 'kube-system' });
    const informer = makeInformer(await adminConfig(engine), path, list);
    await new Promise<void>((resolve, reject) => {
      const check = (quota: V1ResourceQuota) => quota.status?.hard?.pods === '0' && resolve();
      informer.on('add', check);
      informer.on('update', check);
      informer.on('error', reject);
      informer.start().catch(reject);
    });
    await informer.stop();
  }

  /** Installs the CustomResourceDefinition of Piraeus. */
  async function definePiraeus(): Promise<void> {
    const plural = 'linstorsatelliteconfigurations';
    await define({ plural, kind: 'LinstorSatelliteConfiguration', group: 'piraeus.io', scope: 'Cluster' });
  }

  /** Installs a CustomResourceDefinition without a schema. */
  async function define({ plural, kind, group, scope }: Record<'plural' | 'kind' | 'group' | 'scope', string>) {
    const api = (await adminConfig(engine)).makeApiClient(ApiextensionsV1Api);
    const openAPIV3Schema = { type: 'object', x_kubernetes_preserve_unknown_fields: true };
    const version = { name: 'v1', served: true, storage: true, schema: { openAPIV3Schema } };
    await api.createCustomResourceDefinition({
      body: {
        apiVersion: 'apiextensions.k8s.io/v1',
        kind: 'CustomResourceDefinition',
        metadata: { name: `${plural}.${group}` },
        spec: { group, scope, names: { plural, singular: kind.toLowerCase(), kind }, versions: [version] },
      },
    });
  }

  /** Creates a pod with a claim that stays on its node during a drain, so the driver has to look up its volume. */
  async function pinnedVolume(node: string): Promise<void> {
    const core = (await adminConfig(engine)).makeApiClient(CoreV1Api);
    const metadata = { name: 'pinned', namespace: 'default' };
    const resources = { requests: { storage: '1Gi' } };
    await core.createNamespacedPersistentVolumeClaim({
      namespace: 'default',
      body: { metadata, spec: { accessModes: ['ReadWriteOnce'], storageClassName: '', resources } },
    });
    const annotations = { 'kubernetes.io/config.mirror': 'by-hand' };
    await core.createNamespacedPod({
      namespace: 'default',
      body: {
        metadata: { ...metadata, annotations },
        spec: {
          nodeName: node,
          containers: [{ name: 'main', image: 'example.net/pinned:1' }],
          volumes: [{ name: 'data', persistentVolumeClaim: { claimName: 'pinned' } }],
        },
      },
    });
  }

  /** The status that the kubelet of the planned machine would have reported. */
  function lastSeen({ node }: LifecycleInputs): V1NodeStatus {
    const text = { architecture: 'amd64', operatingSystem: 'linux', osImage: 'Talos', kernelVersion: '6.12' };
    const versions = { containerRuntimeVersion: 'containerd://2.1', kubeletVersion: 'v1.34.1', kubeProxyVersion: '' };
    return { nodeInfo: { ...text, ...versions, bootID: 'b', machineID: 'm', systemUUID: node.uuid } };
  }

  async function foreignLease(): Promise<void> {
    const objects = KubernetesObjectApi.makeApiClient(await adminConfig(engine));
    const at = Date.now() - 3_600_000;
    const elsewhere = { host: 'elsewhere', scope: 'other', pid: 1, start: '1', engine: [] };
    const holder = { holder: 'other@elsewhere:1', run: 'other', process: elsewhere };
    const record = { ...holder, renewedAt: at, acquiredAt: at, seconds: 30, transitions: 1, inProgress: [] };
    const metadata = { name: 'prox-ops-rollout', namespace: 'kube-system' };
    const base = await objects.read({ apiVersion: 'coordination.k8s.io/v1', kind: 'Lease', metadata });
    await objects.replace(toLease(record, 'kube-system', base as unknown as Lease) as unknown as KubernetesObject);
  }

  /** The inputs of the node's HealthGate, from the state. */
  async function healthGateInputs(node: string): Promise<LifecycleInputs> {
    const exported = await engine.pulumi(['stack', 'export', '--show-secrets']);
    const { deployment } = JSON.parse(exported.stdout) as {
      deployment: { resources: { urn: string; inputs: object; outputs: Record<string, { plaintext?: string }> }[] };
    };
    const healthGate = deployment.resources.find(({ urn }) => urn.includes(':HealthGate::') && urn.includes(node));
    if (!healthGate) throw new Error(`no HealthGate of ${node} in the state`);
    const access = JSON.parse(healthGate.outputs.access?.plaintext ?? '') as LifecycleInputs['access'];
    return { ...(healthGate.inputs as LifecycleInputs), access };
  }
});
