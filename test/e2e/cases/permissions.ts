import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { watch } from 'node:fs/promises';
import { join } from 'node:path';
import {
  CoordinationV1Api,
  CoreV1Api,
  type KubernetesObject,
  KubernetesObjectApi,
  makeInformer,
  type V1NodeStatus,
  type V1ResourceQuota,
} from '@kubernetes/client-node';
import { staleRecords } from '../../../driver/features/orphans/dnsRecords';
import type { Lease } from '../../../operations/src/clients/kubernetesObjects';
import { connect } from '../../../operations/src/clients/session';
import { type Clock, type LifecycleInputs } from '../../../operations/src/runtime/contract/contract';
import { followFlux } from '../../../operations/src/systems/flux/check';
import { leave } from '../../../operations/src/migrations/storedProviders';
import { realClock } from '../../../operations/src/runtime/time/clock';
import { removeNode } from '../../../operations/src/lifecycle/steps';
import { trustProxmoxCertificate } from '../../../operations/src/clients/proxmox/request';
import { toLease } from '../../../operations/src/lease/leaseRecord';
import { storeOf } from '../../../operations/src/storage/guard';
import { defineKind } from '../../support/customKinds';
import { longhorn, longhornVolume } from '../../support/disk-storage';
import {
  adminConfig,
  driverRequests,
  tableLines,
  withRules,
  writeDriverKubeconfig,
} from '../../support/driver-identity';
import type { EngineLab } from '../../support/engine-lab';
import { savedVariables } from '../../support/variables';

const LINSTOR = 'piraeus-datastore';
/** How much faster the clock of `fast()` runs. */
const FASTER = 50;

/** Kinds of Flux sources that the lab does not define, by plural. */
const OTHER_SOURCES = { ocirepositories: 'OCIRepository', helmrepositories: 'HelmRepository', buckets: 'Bucket' };

/**
 * Needs a cluster that audits the driver's user, has no `linstor.url`, and has been through `testFirstRollout`, whose requests count as
 * used. Leaves objects of Longhorn and other operators, so it comes last.
 */
export function testPermissions(engine: EngineLab): void {
  const driverKubeconfig = () => join(engine.project, 'driver.kubeconfig');

  describe('permissions that a rollout rarely needs', () => {
    let inputs: LifecycleInputs;
    let restoreVariables: () => void;

    after(() => restoreVariables());

    before(async () => {
      restoreVariables = savedVariables();
      await writeDriverKubeconfig(engine, driverKubeconfig());
      inputs = await healthGateInputs('k8s-work-2');
      process.env.PROX_OPS_KUBECONFIG = driverKubeconfig();
      const { PATH, NODE_EXTRA_CA_CERTS = '' } = engine.lab.processEnvironment();
      process.env.PATH = PATH;
      trustProxmoxCertificate(readFileSync(NODE_EXTRA_CA_CERTS, 'utf8'));
    });

    const context = { report: () => undefined, runId: 'test', holder: 'test@here:1' };

    it('allow creating the lease, and deleting the Node object of a removed node', async () => {
      // An administrator's update has created it. No run holds it now.
      const leases = (await adminConfig(engine)).makeApiClient(CoordinationV1Api);
      await leases.deleteNamespacedLease({ name: 'prox-ops-rollout', namespace: 'kube-system' });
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
      const health = await engine.proxOpsWith({ PROX_OPS_KUBECONFIG: driverKubeconfig() }, 'health');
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
        await defineKind(engine, { plural, kind, group: 'source.toolkit.fluxcd.io', scope: 'Namespaced' });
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

    for (const [what, kind, path] of [
      ['the applications of Argo CD', 'Application', '/apis/argoproj.io/v1alpha1/applications'],
      ['the databases of CloudNativePG', 'Cluster', '/apis/postgresql.cnpg.io/v1/clusters'],
    ] as const)
      it(`allow reading ${what}`, async () => {
        const [, , group = '', , plural = ''] = path.split('/');
        await defineKind(engine, { plural, kind, group, scope: 'Namespaced' });
        const { kubernetes } = await connect(inputs.access, realClock);
        assert.deepEqual((await kubernetes.list(path)) ?? [], []);
        await requested([`list ${plural}`]);
      });

    it('allow reading the tolerations of a LinstorCluster', async () => {
      await defineKind(engine, {
        plural: 'linstorclusters',
        kind: 'LinstorCluster',
        group: 'piraeus.io',
        scope: 'Cluster',
      });
      const { kubernetes } = await connect(inputs.access, realClock);
      assert.deepEqual((await kubernetes.list('/apis/piraeus.io/v1/linstorclusters')) ?? [], []);
      await requested(['list linstorclusters']);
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
}
