import assert from 'node:assert/strict';
import { admissionFindings } from '../../../../../operations/src/preflight/rules/pods/admission';
import { DEFAULT_SETTINGS } from '../../../../../operations/src/runtime/contract/settings';
import { KubernetesError } from '../../../../../operations/src/clients/kubernetes';
import { leave } from '../../../../../operations/src/migrations/storedProviders';
import { valueOf } from '../../../../../operations/src/runtime/read';
import { deploy, of, PODS } from '../../../support/controllers';
import { change, cluster, snapshotOf } from '../../../support/preflight';
import type { World } from '../../../support/world';

const DENIED = 'admission webhook "guard" denied the request';
const DOWN = 'Internal error occurred: failed calling webhook "guard": no endpoints available';
const ON_W1 = { nodeSelector: { 'kubernetes.io/hostname': 'w1' } };

describe('admission in the plan', () => {
  let world: World;

  beforeEach(() => {
    world = cluster();
    deploy(world, 'Deployment', 'shop', ['w1', 'w1', 'w2']);
  });

  const plan = async (probe: object = { probeImage: 'agnhost' }, more: object = {}) => {
    const settings = { ...DEFAULT_SETTINGS, ...probe };
    const state = valueOf((await snapshotOf(world)).kubernetes)!;
    const written = world.kubernetes.writes.length;
    const request = { changes: [change(world, 'w1', more)], prepare: [], settings };
    const found = await admissionFindings(world.kubernetes, state, request);
    assert.equal(world.kubernetes.writes.length, written);
    return found.flatMap(({ severity, code, object }) => [severity, code, object]);
  };
  const refuse = (end: string, status: number, text: string) => {
    world.kubernetes.onDryRun = (path) => {
      if (path.endsWith(end)) throw new KubernetesError(status, '', text, path);
    };
  };
  const webhook = (resource: string, nodes: string[], spec = {}, more = {}) => {
    deploy(world, 'Deployment', 'guard', nodes, spec);
    world.kubernetes.put('/apis/discovery.k8s.io/v1/namespaces/default/endpointslices/guard-x', {
      metadata: { namespace: 'default', labels: { 'kubernetes.io/service-name': 'guard' } },
      endpoints: nodes.map((_, index) => ({ targetRef: { name: `guard-${index}` } })),
    });
    const rules = [{ apiGroups: [''], operations: ['CREATE'], resources: [resource] }];
    world.kubernetes.put('/apis/admissionregistration.k8s.io/v1/mutatingwebhookconfigurations/guard', {
      webhooks: [{ name: 'guard', clientConfig: { service: { namespace: 'default', name: 'guard' } }, rules, ...more }],
    });
  };

  const [SHOP, GUARD] = ['Deployment default/shop', 'webhook guard'];
  const only = (matchLabels: object, selector = 'objectSelector') => ({ [selector]: { matchLabels } });
  const cases: [string, () => void, ...finding: string[]][] = [
    ['a workload whose eviction is denied', () => refuse('eviction', 400, DENIED), 'blocker', 'eviction-denied', SHOP],
    ['a denial that the drain retries', () => refuse('eviction', 500, DENIED), 'warning', 'eviction-delayed', SHOP],
    ['a webhook that is down', () => refuse('eviction', 500, DOWN), 'blocker', 'eviction-webhook-down', 'evictions'],
    ['a budget, which has its own check', () => refuse('eviction', 429, 'Cannot evict pod')],
    [
      'a webhook of evictions that cannot move',
      () => webhook('pods/eviction', ['w1'], ON_W1),
      'blocker',
      'webhook-blocks-eviction',
      GUARD,
    ],
    ['one that can move', () => webhook('pods/eviction', ['w1'])],
    [
      'a webhook that must admit its successor',
      () => webhook('pods', ['w1']),
      'blocker',
      'webhook-admits-itself',
      GUARD,
    ],
    ['one with a pod on another node', () => webhook('pods', ['w1', 'w2'])],
    ['one that fails open', () => webhook('pods', ['w1'], {}, { failurePolicy: 'Ignore' })],
    ['one for other namespaces', () => webhook('pods', ['w1'], {}, only({ a: 'b' }, 'namespaceSelector'))],
    ['one for other kinds', () => webhook('services', ['w1'], ON_W1)],
    [
      'one that keeps other pods from starting',
      () => webhook('*', ['w1'], ON_W1, only({ app: 'shop' })),
      'warning',
      'webhook-blocks-pods',
      GUARD,
    ],
  ];
  for (const [title, arrange, ...finding] of cases)
    it(`has ${finding[0] ? `one ${finding[0]}` : 'no finding'} for ${title}`, async () => {
      arrange();
      assert.deepEqual(await plan(), finding);
    });

  describe('with a webhook that must admit the network agent of a node', () => {
    const BLOCKED = ['blocker', 'webhook-blocks-network', GUARD];
    const agent = (labels: object, spec: object = {}) =>
      world.pod('agent', 'w1', { metadata: of('DaemonSet', 'agent', labels), spec });
    const ofAgent = (spec: object) => webhook('pods', ['w1'], spec, only({ app: 'agent' }));

    it('blocks if its pod can run only on that node', async () => {
      agent({ 'k8s-app': 'cilium' });
      ofAgent(ON_W1);
      assert.deepEqual(await plan(), BLOCKED);
      assert.deepEqual(await plan({}, { action: 'reboot' }), BLOCKED);
    });

    it('knows an agent of another CNI by its folder', async () => {
      ofAgent(ON_W1);
      agent({}, { hostNetwork: true });
      assert.deepEqual(await plan(), []);
      agent({}, { hostNetwork: true, volumes: [{ name: 'cni', hostPath: { path: '/etc/cni/net.d' } }] });
      assert.deepEqual(await plan(), BLOCKED);
    });

    it('does not block if its pod can move, if it exempts the agent, or if the node does not boot', async () => {
      agent({ 'k8s-app': 'cilium' });
      ofAgent({});
      assert.deepEqual(await plan(), []);
      ofAgent(ON_W1);
      assert.deepEqual(await plan({}, { action: 'drain' }), []);
      webhook('pods', ['w1'], ON_W1, only({ app: 'other' }));
      assert.deepEqual(await plan(), []);
    });
  });

  it('works with credentials that may not write', async () => {
    refuse('', 403, 'forbidden: User "viewer" cannot create resource');
    assert.deepEqual(await plan(), []);
  });

  it('blocks for a refused probe, unless it is off or a node must be finished', async () => {
    refuse('jobs', 422, "ValidatingAdmissionPolicy 'images' with binding 'all' denied request");
    assert.deepEqual(await plan(), ['blocker', 'probe-denied', 'the network probe']);
    assert.deepEqual(await plan({}), []);
    await world.opened('w1', world.run('run'));
    assert.deepEqual(await plan(), ['warning', 'probe-denied', 'the network probe']);
  });

  it('does not block the replacement of a broken node for a webhook that is down', async () => {
    refuse('jobs', 500, DOWN);
    assert.deepEqual(await plan(), ['blocker', 'probe-webhook-down', 'the network probe']);
    world.ready('w1', false);
    assert.deepEqual(await plan(), ['warning', 'probe-webhook-down', 'the network probe']);
  });

  it('accepts a namespace that is being deleted, as the drain does', async () => {
    const text = 'unable to create new content in namespace default because it is being terminated';
    refuse('eviction', 403, text);
    assert.deepEqual(await plan(), []);
    world.kubernetes.onEvict = ({ metadata }) => {
      world.clock.after(2000, () => world.kubernetes.remove(`${PODS}/${metadata.name}`));
      throw new KubernetesError(403, 'Forbidden', text, 'POST');
    };
    const { ctx, deps } = world.run('run');
    await world.clock.run(leave('drain', world.inputs('w1'), ctx, deps));
    assert.match(world.log, /drained/);
  });
});
