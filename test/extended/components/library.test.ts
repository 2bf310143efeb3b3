import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { runEnvironment } from '@prox-ops/operations/runtime/contract/runContext';
import * as pulumi from '@pulumi/pulumi';
import { Cluster } from '../../../components/index';
import { rawStack, REPOSITORY } from '../../support/stack-files';
import { restoredEnvironment } from '../../tools/fakes';

const valueOf = <T>(output: pulumi.Output<T>) => new Promise<T>((resolve) => output.apply(resolve));

const isUnknown = async (output: pulumi.Output<unknown>) =>
  (await pulumi.runtime.serializeProperty('test', output, new Set())) === pulumi.runtime.unknownValue;

describe('the library', function () {
  this.timeout(120_000);
  restoredEnvironment();
  // The SDK takes a stack trace for each promise, which is slow with source maps.
  const { stackTraceLimit } = Error;
  before(() => void (Error.stackTraceLimit = 1));
  after(() => void (Error.stackTraceLimit = stackTraceLimit));
  let created: pulumi.runtime.MockResourceArgs[];
  /** By the name of a resource: its creation ends with this promise. */
  let slow: Record<string, Promise<void>>;
  /** By the name of a resource: what its provider computes. Undefined: the engine skips it. */
  let computed: Record<string, object | undefined>;

  beforeEach(async () => {
    [created, slow, computed] = [[], {}, {}];
    await pulumi.runtime.setMocks({
      async newResource(args) {
        await slow[args.name];
        created.push(args);
        if (args.name in computed && !computed[args.name]) return { id: '', state: {} };
        return { id: args.name, state: { ...args.inputs, ...computed[args.name] } };
      },
      call: ({ inputs }) => ({ ...inputs, machineConfiguration: 'version: v1alpha1', talosConfig: 'context: home' }),
    });
    const raw = rawStack(join(REPOSITORY, 'Pulumi.prod.yaml'));
    const cilium = { ...(raw.cilium as object), values: join(REPOSITORY, 'cilium.yaml') };
    const home = { ...raw, cilium, cluster: { ...(raw.cluster as object), name: 'home' } };
    pulumi.runtime.setAllConfig(
      Object.fromEntries(Object.entries(home).map(([key, value]) => [`prox-ops:${key}`, JSON.stringify(value)])),
    );
  });

  afterEach(async () => {
    await pulumi.runtime.disconnect();
    pulumi.runtime.setAllConfig({});
  });

  it('can be imported without a stack, also from an ES module', () => {
    const code = `import { Cluster } from 'prox-ops'; console.log(typeof Cluster, Error.stackTraceLimit)`;
    const options = { cwd: REPOSITORY, env: {}, encoding: 'utf8' } as const;
    assert.equal(execFileSync(process.execPath, ['--input-type=module', '-e', code], options), 'function 10\n');
  });

  it("is not what Pulumi runs for the package's folder: an empty program would delete the cluster", () => {
    const { exports } = JSON.parse(readFileSync(join(REPOSITORY, 'package.json'), 'utf8'));
    assert.equal(exports['.'].default, './build/index.js');
  });

  it('runs the example that lists the nodes', async () => {
    // eslint-disable-next-line @typescript-eslint/no-require-imports -- it runs when it is loaded
    const { hosts } = require('../../../docs/examples/hosts');
    assert.match(await valueOf(hosts), /^([\d.]+ k8s-[\w-]+(\n|$)){15}$/);
  });

  it('refuses arguments that would rename the machines, or be ignored', () => {
    assert.throws(() => new Cluster('other'), /"other" .* "home"/);
    assert.throws(() => new Cluster('home', { workers: 3 } as never), /workers .* stack file/);
    const parent = new pulumi.ComponentResource('my:index:Site', 'site');
    assert.throws(() => new Cluster('home', {}, { parent } as never), /cannot have a parent/);
  });

  it('refuses every option that could reach its guards, and says what is protected already', () => {
    const other = new pulumi.ComponentResource('my:index:Site', 'site');
    const lists = {
      ignoreChanges: ['*'],
      replaceOnChanges: ['*'],
      transforms: [() => undefined],
      transformations: [() => undefined],
    };
    const options = { protect: true, retainOnDelete: true, deletedWith: other, hooks: { beforeDelete: [] }, ...lists };
    for (const [key, value] of Object.entries(options))
      assert.throws(
        () => new Cluster('home', {}, { [key]: value }),
        new RegExp(`Remove ${key} .*protected already.*prox-ops up$`),
      );
  });

  it('takes dependsOn, and options that are not set', async () => {
    const dependsOn = new pulumi.ComponentResource('my:index:Site', 'site');
    const options = { dependsOn, protect: false, retainOnDelete: undefined, transforms: [] };
    assert.match(await valueOf(new Cluster('home', {}, options).urn), /Cluster::home$/);
  });

  it('does not fall back to the cluster in ~/.kube/config before etcd is restored', async () => {
    Object.assign(process.env, runEnvironment({ scope: { beforeKubernetes: true } }));
    await valueOf(new Cluster().kubernetesOptions.provider!.urn);
    assert.match(JSON.stringify(created.find(({ name }) => name === 'home-applications')?.inputs), /kind: Config/);
  });

  const isCreated = (resource: string) => created.some(({ name }) => name === resource);

  /** Keeps a resource from being created. @returns what lets it continue. */
  function hold(name: string): () => void {
    let release = () => undefined as void;
    slow[name] = new Promise((resolve) => (release = resolve));
    return release;
  }

  describe('members', () => {
    it('have the MAC address that the VM gets, and its resources', async () => {
      const cluster = new Cluster();
      const { macAddress, vm, configuration, joined, address } = cluster.node('k8s-work-1');
      assert.equal((await valueOf(vm!.networkDevices))?.[0]?.macAddress, macAddress);
      assert.match(macAddress!, /^[\dA-F]{2}(:[\dA-F]{2}){5}$/i);
      assert.equal(await valueOf(configuration.node), address);
      assert.match(await valueOf(joined.urn), /HealthGate::k8s-work-1-/);
      assert.match(await valueOf(cluster.bootstrap.urn), /Bootstrap::home-bootstrap$/);
      assert.match(await valueOf(cluster.proxmoxProvider!.urn), /providers:proxmoxve::proxmox$/);
      const clonedFrom = (await valueOf(vm!.clone))?.vmId;
      const template = cluster.templates.find(({ vmId }) => vmId === clonedFrom)!;
      assert.deepEqual([template.host, await valueOf(template.vm.vmId)], ['thor', clonedFrom]);
    });

    it('have no provider, template or VM in a cluster of physical machines', async () => {
      const raw = Object.entries(rawStack(join(REPOSITORY, 'docs/examples/bare-metal.yaml')));
      pulumi.runtime.setAllConfig(
        Object.fromEntries(raw.map(([key, all]) => [`prox-ops:${key}`, JSON.stringify(all)])),
      );
      const cluster = new Cluster();
      const { vm, configuration, joined, address } = cluster.node(cluster.facts.nodes[0]!.name);
      assert.deepEqual([cluster.proxmoxProvider, cluster.templates, vm], [undefined, [], undefined]);
      assert.equal(await valueOf(configuration.node), address);
      assert.match(await valueOf(joined.urn), /HealthGate/);
    });

    it('name the nodes after a mistyped name', () => {
      assert.throws(() => new Cluster().node('work-1'), /"work-1".*no such node.*k8s-ctrl-1/);
    });

    it('skip the callbacks for a new node that a targeted update does not create', async () => {
      computed['k8s-work-1-vm'] = undefined;
      const { vm } = new Cluster().node('k8s-work-1');
      assert.ok(await isUnknown(vm!.macAddresses.apply((all) => all[0])));
    });

    it('exist, and skip the callbacks for the kubeconfig, before etcd is restored', async () => {
      Object.assign(process.env, runEnvironment({ scope: { beforeKubernetes: true } }));
      const cluster = new Cluster();
      assert.ok(await isUnknown(cluster.kubeconfig.apply((text) => text.trim())));
      await Promise.all([cluster.bootstrap, cluster.node('k8s-work-1').joined].map(({ urn }) => valueOf(urn)));
      assert.equal(await valueOf(cluster.talosconfig), 'context: home');
      assert.deepEqual(['home-bootstrap', 'k8s-work-1-gate'].filter(isCreated), []);
    });

    it('are used by the example', async () => {
      // eslint-disable-next-line @typescript-eslint/no-require-imports -- it runs when it is loaded
      const { reservations } = require('../../../docs/examples/members');
      assert.match(reservations, /^(dhcp-host=[\dA-F:]{17},[\d.]+,k8s-[\w-]+(\n|$)){15}$/i);
    });
  });

  describe('credentials', () => {
    let answers: number[];
    const api = createServer((_request, response) => {
      answers.push(answers.length < 2 ? 500 : 200);
      response.writeHead(answers.at(-1)!).end();
    });

    before((done) => void api.listen(0, '127.0.0.1', done));
    after(() => void api.close());

    beforeEach(() => {
      answers = [];
      const server = `http://127.0.0.1:${(api.address() as AddressInfo).port}`;
      const clusters = [{ name: 'c', cluster: { server, 'insecure-skip-tls-verify': true } }];
      const contexts = [{ name: 'c', context: { cluster: 'c', user: 'u' } }];
      const file = { 'current-context': 'c', clusters, contexts, users: [{ name: 'u', user: { token: 't' } }] };
      computed['home-kubeconfig'] = { kubeconfigRaw: JSON.stringify(file) };
    });

    it('has the kubeconfig once the API is ready, although no node has joined', async () => {
      const release = hold('k8s-ctrl-1-gate');
      const { kubeconfig } = new Cluster();
      await valueOf(kubeconfig).finally(release);
      assert.deepEqual(answers, [500, 500, 200]);
      assert.ok(await pulumi.isSecret(kubeconfig));
    });

    it('has the kubeconfig of a cluster that exists, although its API is not ready', async () => {
      await valueOf(new Cluster().kubeconfig);
      assert.ok(!answers.includes(200));
    });

    it('has the talosconfig only after the first control plane has accepted it', async () => {
      const release = hold('home-bootstrap');
      const cluster = new Cluster();
      const wasBootstrapped = valueOf(cluster.talosconfig).then(() => isCreated('home-bootstrap'));
      await valueOf(cluster.node('k8s-ctrl-1').configuration.urn).finally(release);
      assert.ok(await wasBootstrapped);
    });
  });
});
