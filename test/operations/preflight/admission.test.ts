import assert from 'node:assert/strict';
import { admissionFindings, DEFAULT_SETTINGS, KubernetesError, leave } from '../../../operations/src/index';
import { takeSnapshot } from '../../../operations/src/preflight/snapshot';
import { deploy, PODS } from '../support/controllers';
import { change, cluster, CONTROL_PLANES } from '../support/preflight';
import type { World } from '../support/world';

const DENIED = 'admission webhook "guard" denied the request';
const DOWN = 'Internal error occurred: failed calling webhook "guard": no endpoints available';
const ON_W1 = { nodeSelector: { 'kubernetes.io/hostname': 'w1' } };

describe('admission in the plan', () => {
  let world: World;

  beforeEach(() => {
    world = cluster();
    deploy(world, 'Deployment', 'shop', ['w1', 'w1', 'w2']);
  });

  const plan = async (probe: object = { probeImage: 'agnhost' }) => {
    const settings = { ...DEFAULT_SETTINGS, ...probe };
    const session = await world.run('plan').deps.connect!({} as never, world.clock);
    const { kubernetes } = await takeSnapshot(session, settings, CONTROL_PLANES, world.clock.now());
    assert.ok('value' in kubernetes);
    const written = world.kubernetes.writes.length;
    const found = await admissionFindings(world.kubernetes, kubernetes.value, {
      changes: [change(world, 'w1')],
      prepare: [],
      settings,
    });
    assert.equal(world.kubernetes.writes.length, written);
    return found.map(({ severity, object }) => `${severity} ${object}`).join();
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

  const cases: [string, string, () => void][] = [
    [
      'blocks once for a workload whose eviction is denied',
      'blocker Deployment default/shop',
      () => refuse('eviction', 400, DENIED),
    ],
    [
      'warns about a denial that the drain retries',
      'warning Deployment default/shop',
      () => refuse('eviction', 500, DENIED),
    ],
    ['blocks for a webhook that is down', 'blocker evictions', () => refuse('eviction', 500, DOWN)],
    ['leaves budgets to their own check', '', () => refuse('eviction', 429, 'Cannot evict pod')],
    [
      'blocks for a webhook of evictions that cannot move',
      'blocker webhook guard',
      () => webhook('pods/eviction', ['w1'], ON_W1),
    ],
    ['accepts one that can move', '', () => webhook('pods/eviction', ['w1'])],
    ['blocks for a webhook that must admit its own successor', 'blocker webhook guard', () => webhook('pods', ['w1'])],
    ['accepts one with a pod on another node', '', () => webhook('pods', ['w1', 'w2'])],
    ['accepts one that fails open', '', () => webhook('pods', ['w1'], {}, { failurePolicy: 'Ignore' })],
    [
      'accepts one for other namespaces',
      '',
      () => webhook('pods', ['w1'], {}, { namespaceSelector: { matchLabels: { a: 'b' } } }),
    ],
    ['accepts one for other kinds', '', () => webhook('services', ['w1'], ON_W1)],
    [
      'warns about one that keeps other pods from starting',
      'warning webhook guard',
      () => webhook('*', ['w1'], ON_W1, { objectSelector: { matchLabels: { app: 'shop' } } }),
    ],
  ];
  for (const [title, expected, arrange] of cases)
    it(title, async () => {
      arrange();
      assert.equal(await plan(), expected);
    });

  it('works with credentials that may neither write nor list webhooks', async () => {
    refuse('', 403, 'forbidden: User "viewer" cannot create resource');
    const list = world.kubernetes.list.bind(world.kubernetes);
    world.kubernetes.list = (path, query) =>
      path.includes('webhook') ? Promise.reject(new KubernetesError(403, '', 'forbidden', path)) : list(path, query);
    assert.equal(await plan(), '');
  });

  it('blocks for a refused probe, unless it is off or a node must be finished', async () => {
    refuse('jobs', 422, "ValidatingAdmissionPolicy 'images' with binding 'all' denied request");
    assert.equal(await plan(), 'blocker the network probe');
    assert.equal(await plan({}), '');
    await world.opened('w1', world.run('run'));
    assert.equal(await plan(), 'warning the network probe');
  });

  it('does not block the replacement of a broken node for a webhook that is down', async () => {
    refuse('jobs', 500, DOWN);
    world.ready('w1', false);
    assert.equal(await plan(), 'warning the network probe');
  });

  it('accepts a namespace that is being deleted, as the drain does', async () => {
    const text = 'unable to create new content in namespace default because it is being terminated';
    refuse('eviction', 403, text);
    assert.equal(await plan(), '');
    world.kubernetes.onEvict = ({ metadata }) => {
      world.clock.after(2000, () => world.kubernetes.remove(`${PODS}/${metadata.name}`));
      throw new KubernetesError(403, 'Forbidden', text, 'POST');
    };
    const { ctx, deps } = world.run('run');
    await world.clock.run(leave('drain', world.inputs('w1'), ctx, deps));
    assert.match(world.log, /drained/);
  });
});
