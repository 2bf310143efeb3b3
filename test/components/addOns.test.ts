import assert from 'node:assert/strict';
import type * as pulumi from '@pulumi/pulumi';
import { runtimeClassScheduling } from '../../components/addOns';
import { pinnedChart } from '../../config/shapes/pins';
import type { StackConfig } from '../../config/schema';
import { PERMISSIONS } from '../../operations/src/clients/permissions';
import { production } from '../support/stack-files';
import { buildAddOns, KEY, type Registration } from './support/addOns';

const BINDING = 'kubernetes:rbac.authorization.k8s.io/v1:ClusterRoleBinding';

describe('AddOns', () => {
  let cluster: pulumi.Resource;

  async function build(...args: Parameters<typeof buildAddOns>): Promise<Registration[]> {
    const built = await buildAddOns(...args);
    cluster = built.cluster;
    return built.found;
  }

  const named = (found: Registration[], kind: string): Registration[] =>
    found.filter(({ type }) => type.endsWith(kind));
  const objects = (found: Registration[]): Registration[] => found.filter(({ type }) => type.startsWith('kubernetes:'));

  /** The content of a Secret, which mocks receive marked as secret. */
  function decoded(secret: Registration | undefined): Record<string, string> {
    const { value } = secret?.inputs.data as { value: Record<string, string> };
    return Object.fromEntries(
      Object.entries(value).map(([key, text]) => [key, Buffer.from(text, 'base64').toString()]),
    );
  }

  it('creates no provider when there are no add-ons, because it would connect to the API', async () => {
    assert.deepEqual(await build({}), []);
  });

  it('has a provider that survives a new kubeconfig and an API outage, and adopts existing objects', async () => {
    const [provider] = named(await build({ driverAccess: true }), 'pulumi:providers:kubernetes');
    const { clusterIdentifier, skipUpdateUnreachable, upsertExistingObjects, kubeClientSettings, ...rest } =
      provider?.inputs ?? {};
    assert.equal(String(rest.enableConfigMapMutable), 'true');
    assert.equal(clusterIdentifier, 'prox-ops');
    assert.deepEqual([String(skipUpdateUnreachable), String(upsertExistingObjects)], ['true', 'true']);
    assert.deepEqual(JSON.parse(String(kubeClientSettings)), { timeout: 30 });
    // It is created only when the API answers, but an update does not wait for that.
    assert.equal(provider?.opts.hooks?.beforeCreate?.length, 1);
    assert.equal(provider?.opts.hooks?.beforeUpdate, undefined);
  });

  it('installs Cilium once, under the name that Flux expects, and never changes or removes it', async () => {
    const [release] = named(await build({ cilium: true }), ':Release');
    const { name, namespace, skipAwait } = release?.inputs ?? {};
    assert.deepEqual([name, namespace, skipAwait], ['cilium', 'kube-system', true]);
    assert.equal(release?.opts.retainOnDelete, true);
    assert.deepEqual(release?.opts.ignoreChanges, ['chart', 'version', 'values', 'timeout']);
    assert.equal(release?.opts.hooks?.beforeUpdate?.length, 1);
  });

  it('installs a GitOps tool and your repository once, and never changes or removes them', async () => {
    for (const tool of ['flux', 'argocd'] as const) {
      const found = await build({ gitops: true }, (config) => {
        config.gitops = { tool, repository: 'https://git.example/home', branch: 'main', path: 'apps', username: 'git' };
      });
      const [home, release, secret, source, ...others] = objects(found);
      assert.deepEqual(others, []);
      const { chart, version } = release?.inputs ?? {};
      assert.deepEqual({ chart, version }, pinnedChart(tool === 'flux' ? 'flux-operator' : 'argo-cd'));
      assert.deepEqual(release?.opts.ignoreChanges, ['chart', 'version', 'values', 'timeout']);
      assert.equal(release?.opts.hooks?.beforeCreate?.length, 2);
      assert.ok(secret?.opts.ignoreChanges?.includes('data'));
      assert.ok(source?.opts.ignoreChanges?.includes('spec'));
      for (const one of [home, release, secret, source]) assert.equal(one?.opts.retainOnDelete, true, one?.name);
    }
  });

  it('declares nothing of Cilium or the GitOps tool once they are installed, or while that is unknown', async () => {
    for (const status of ['installed', 'skipped', 'unknown']) {
      const withFlux = (config: StackConfig): void => {
        config.gitops = { tool: 'flux', repository: 'https://git.example/a', branch: 'b', path: 'c', username: 'git' };
      };
      assert.deepEqual(objects(await build({ cilium: true, gitops: true }, withFlux, status)), [], status);
    }
  });

  it("gives the Jobs of Helm's hooks as much time as a node", async () => {
    const found = await build({ cilium: true }, (config) => void (config.rollout.nodeReadyTimeout = 1234));
    assert.equal(named(found, ':Release')[0]?.inputs.timeout, 1234);
  });

  it('gives Argo CD the repository with its key, and the folder as an Application', async () => {
    const found = await build({ gitops: true }, (config) => {
      const repository = 'https://git.example/home';
      config.gitops = { tool: 'argocd', repository, branch: 'stable', path: 'apps', username: 'git' };
    });
    const [secret] = named(found, ':Secret');
    assert.equal(secret?.inputs.metadata?.labels['argocd.argoproj.io/secret-type'], 'repository');
    assert.deepEqual(decoded(secret), {
      ...{ type: 'git', url: 'https://git.example/home' },
      ...{ username: 'git', password: KEY },
    });
    const [application] = named(found, ':Application');
    const { source, syncPolicy } = application?.inputs.spec as { source: object; syncPolicy: { retry?: object } };
    assert.deepEqual(syncPolicy.retry, { limit: -1 }, 'a slow first build would stay unsynced');
    assert.deepEqual(source, { repoURL: 'https://git.example/home', targetRevision: 'stable', path: 'apps' });
  });

  it('gives each tool a deploy key with the keys of the Git server', async () => {
    const ssh = { repository: 'ssh://git@git.example/home', knownHosts: 'git.example ssh-ed25519 AAAA' };
    const built = async (tool: 'flux' | 'argocd') => {
      const found = await build({ gitops: true }, (config) => {
        config.gitops = { tool, ...ssh, branch: 'main', path: 'apps', username: 'git' };
      });
      return { secret: decoded(named(found, ':Secret')[0]), values: named(found, ':Release')[0]?.inputs.values };
    };
    assert.deepEqual((await built('flux')).secret, { identity: `${KEY}\n`, known_hosts: ssh.knownHosts });
    const { secret, values } = await built('argocd');
    assert.deepEqual(secret, { type: 'git', url: ssh.repository, sshPrivateKey: `${KEY}\n` });
    assert.deepEqual(values, { configs: { ssh: { extraHosts: ssh.knownHosts } } });
  });

  it('applies every object as prox-ops, and does not delete them one by one with the cluster', async () => {
    const found = objects(
      await build({ driverAccess: true, nvidiaRuntimeClass: true, linstorHostDevices: ['/dev/sdb'] }),
    );
    assert.ok(found.length > 8);
    for (const { name, inputs, opts } of found) {
      assert.equal(inputs.metadata?.annotations['pulumi.com/patchFieldManager'], 'prox-ops', name);
      assert.equal(opts.deletedWith, cluster, name);
    }
  });

  it('gives the driver one service account with a rule for every line of the permission table', async () => {
    const found = await build({ driverAccess: true }, ({ rollout }) => {
      rollout.suspendFlux = ['apps'];
    });
    const roles = [...named(found, ':Role'), ...named(found, ':ClusterRole')];
    assert.equal(roles.flatMap(({ inputs }) => inputs.rules ?? []).length, PERMISSIONS.length);
    const [binding] = found.filter(({ type }) => type === BINDING);
    const subject = { kind: 'ServiceAccount', name: 'prox-ops', namespace: 'prox-ops' };
    assert.deepEqual(binding?.inputs.subjects, [subject]);
  });

  it('creates LINSTOR’s namespace for its role unless the controller has a URL, and never deletes it', async () => {
    const storage = (found: Registration[]) =>
      named(found, ':Namespace').find(({ inputs }) => inputs.metadata?.name === 'piraeus-datastore');
    const made = storage(await build({ driverAccess: true }));
    assert.equal(made?.opts.retainOnDelete, true);
    assert.equal(made?.inputs.metadata?.labels['pod-security.kubernetes.io/enforce'], 'privileged');
    const withUrl = await build({ driverAccess: true }, ({ linstor }) => {
      if (linstor) linstor.url = 'http://10.0.0.1:3370';
    });
    assert.equal(storage(withUrl), undefined);
  });

  it('sets the satellites’ host devices only on nodes with a data disk', async () => {
    const [custom] = named(await build({ linstorHostDevices: ['/dev/sdb'] }), ':LinstorSatelliteConfiguration');
    const spec = custom?.inputs.spec as {
      nodeAffinity: { nodeSelectorTerms: { matchExpressions: { values: string[] }[] }[] };
      storagePools: unknown;
    };
    assert.deepEqual(spec.storagePools, [{ name: 'lvm-thick', lvmPool: {}, source: { hostDevices: ['/dev/sdb'] } }]);
    const hosts = spec.nodeAffinity.nodeSelectorTerms[0]?.matchExpressions[0]?.values ?? [];
    assert.equal(hosts.length, 12);
    assert.ok(hosts.every((host) => host.startsWith('k8s-work-')));
  });

  it('lets Flux change the scheduling of the RuntimeClass', async () => {
    const [runtime] = named(await build({ nvidiaRuntimeClass: true }), ':RuntimeClass');
    assert.equal(runtime?.inputs.handler, 'nvidia');
    assert.deepEqual(runtime?.opts.ignoreChanges, ['scheduling', 'overhead']);
  });

  describe('the scheduling of GPU pods', () => {
    const gpu = (config: StackConfig) => Object.values(config.nodes).filter(({ variant }) => variant === 'gpu');

    it('selects nodes by label if every GPU node has it', () => {
      const config = production();
      assert.deepEqual(runtimeClassScheduling(config).scheduling?.nodeSelector, { 'nvidia.com/gpu.present': 'true' });
      for (const node of gpu(config).slice(1)) node.labels = {};
      assert.deepEqual(runtimeClassScheduling(config), {});
    });

    it('tolerates each taint of the GPU nodes once', () => {
      const config = production();
      for (const node of gpu(config)) node.taints = { 'nvidia.com/gpu': 'true:NoSchedule' };
      assert.deepEqual(runtimeClassScheduling(config).scheduling?.tolerations, [
        { key: 'nvidia.com/gpu', operator: 'Exists', effect: 'NoSchedule' },
      ]);
    });
  });
});
