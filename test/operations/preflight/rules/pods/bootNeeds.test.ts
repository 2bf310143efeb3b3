import assert from 'node:assert/strict';
import { DEFAULT_SETTINGS } from '../../../../../operations/src/runtime/contract/settings';
import { KubernetesError } from '../../../../../operations/src/clients/kubernetes';
import { leave } from '../../../../../operations/src/migrations/storedProviders';
import type { BootNeed, Settings, StepContext } from '../../../../../operations/src/runtime/contract/contract';
import { deploy, of, STARTING } from '../../../support/controllers';
import { expectStepError } from '../../../support/expectStepError';
import {
  change,
  cluster,
  codes,
  hostPreflight,
  moveToSecondHost,
  NODES,
  preflight,
  RELEASE,
  snapshotOf,
  type ChangeFields,
} from '../../../support/preflight';
import { addressOf, type World } from '../../../support/world';

const ON_W1 = { nodeSelector: { 'kubernetes.io/hostname': 'w1' } };
const ADDRESS = '10.0.2.53';
const need = (what: BootNeed['what'], port: number, ...hosts: string[]): BootNeed => ({
  ...{ what, setting: what, nodes: NODES },
  servers: hosts.map((host) => ({ host, port })),
});
const NAMES = need('names', 53, ADDRESS);

describe('what a machine needs to boot', () => {
  let world: World;

  const service = (name: string, port: number, ip?: string, more = {}) =>
    world.kubernetes.put(`/api/v1/namespaces/default/services/${name}`, {
      metadata: { namespace: 'default' },
      spec: { selector: { app: name }, ports: [{ port }], ...more },
      status: { loadBalancer: { ingress: ip ? [{ ip }] : [] } },
    });
  const bound = () => deploy(world, 'Deployment', 'server', ['w1'], ON_W1);

  beforeEach(() => {
    world = cluster();
    world.withoutLinstor = true;
    service('server', 53, ADDRESS);
  });

  describe('in the plan', () => {
    const plan = async (one: BootNeed, more: ChangeFields = {}, acceptMissing: string[] = []) => {
      const settings = { ...DEFAULT_SETTINGS, bootNeeds: [one], acceptMissing };
      return (await preflight(world, [change(world, 'w1', more)], { settings }))
        .filter(({ object }) => object === one.setting)
        .map(({ severity, code, found, next }) => `${severity}: ${code}: ${found} -> ${next?.text ?? 'nothing to do'}`)
        .join('\n');
    };

    it('blocks if the only name server is bound to the node, until that is accepted', async () => {
      bound();
      const blocked = /^blocker: boot-server-down: w1 .*name server, 10.0.2.53 \(Service default\/server\).*=w1:names$/;
      assert.match(await plan(NAMES), blocked);
      assert.match(await plan(NAMES, { action: 'upgrade' }), blocked);
      assert.equal(await plan(NAMES, {}, ['w1:names']), '');
    });

    it('is available if another server is outside, or a replica runs on another node', async () => {
      bound();
      assert.equal(await plan(need('names', 53, ADDRESS, '10.0.0.254')), '');
      world.pod('replica', 'w2', { metadata: of('Deployment', 'server') });
      assert.equal(await plan(NAMES), '');
    });

    it('is not needed by a node that has other servers', async () => {
      bound();
      assert.equal(await plan({ ...NAMES, nodes: ['w2'] }), '');
    });

    it('warns if the only name server must move', async () => {
      deploy(world, 'Deployment', 'server', ['w1']);
      assert.match(await plan(NAMES), /^warning: boot-server-moves: .*name server/);
    });

    it('blocks for a server at the address of the node, and at a node port of another node', async () => {
      assert.match(await plan(need('time', 123, addressOf('w1'))), /^blocker.*time server, 10.0.1.1 \(node w1\)/);
      assert.equal(await plan(need('time', 123, addressOf('w2'))), '');
      bound();
      service('server', 5000, undefined, { ports: [{ port: 5000, nodePort: 30500 }] });
      assert.match(await plan(need('images', 30500, addressOf('w2'))), /^blocker/);
    });

    for (const [path, spec] of Object.entries({
      'networking.k8s.io/v1/namespaces/default/ingresses': {
        rules: [{ host: 'mirror.lan', http: { paths: [{ backend: { service: { name: 'server' } } }] } }],
      },
      'gateway.networking.k8s.io/v1/namespaces/default/httproutes': {
        hostnames: ['mirror.lan'],
        rules: [{ backendRefs: [{ name: 'server' }] }],
      },
    }))
      it(`finds a mirror by its name in ${path.split('/').pop()}`, async () => {
        bound();
        world.kubernetes.put(`/apis/${path}/mirror`, { metadata: { namespace: 'default' }, spec });
        const images = need('images', 443, 'mirror.lan');
        assert.match(await plan(images), /^blocker.*registry mirror, mirror.lan/);
        assert.match(await plan({ ...images, hasFallback: true }), /^warning: boot-server-down: w1 .*internet/);
        assert.equal(await plan(images, { action: 'upgrade', from: RELEASE.talos }), '');
      });

    it('blocks the drain of a host that has all replicas', async () => {
      for (const node of ['w1', 'w2']) world.pod(node, node, { metadata: of('DaemonSet', 'server') });
      moveToSecondHost(world, ['w1', 'w2']);
      const snapshot = await snapshotOf(world);
      const nodes = NODES.map((name) => world.inputs(name).node);
      const settings = { ...DEFAULT_SETTINGS, bootNeeds: [NAMES] };
      const { findings } = hostPreflight(snapshot, nodes, settings);
      const blocked = findings.filter(({ code, severity }) => code === 'boot-server-down' && severity === 'blocker');
      assert.equal(blocked.map(({ node }) => node).join(), 'w1,w2');
    });
  });

  describe('in the steps', () => {
    const drain = (more: Partial<StepContext> = {}) => {
      const { ctx, deps } = world.run('run');
      return world.clock.run(leave('drain', world.inputs('w1'), { ...ctx, ...more }, deps));
    };
    const moves = (after: number) => {
      deploy(world, 'Deployment', 'server', ['w1']);
      const metadata = of('Deployment', 'server');
      world.kubernetes.onEvict = () => {
        world.pod('moved', 'w2', { metadata, status: STARTING });
        world.clock.after(after, () => world.pod('moved', 'w2', { metadata }));
      };
    };

    const settings: Partial<Settings> = { bootNeeds: [NAMES] };

    beforeEach(() => world.set(settings));

    it('refuses a reboot before the cordon', async () => {
      bound();
      await expectStepError(drain({ change: { action: 'reboot' } }), /w1 would not boot/);
      assert.equal(world.node('w1').spec?.unschedulable, undefined);
    });

    it('ends the drain when the name server is Ready on another node', async () => {
      moves(100_000);
      await drain();
      assert.ok(world.clock.elapsed() >= 100_000);
    });

    it('returns the node to service if the name server does not start there', async () => {
      moves(3_600_000);
      await expectStepError(drain(), /name server 10.0.2.53 .* not Ready/, /was uncordoned/);
    });

    it('blocks if the role may not read Services, because one of them may be needed', async () => {
      bound();
      const list = world.kubernetes.list.bind(world.kubernetes);
      world.kubernetes.list = (path, query) =>
        /services|httproutes|announcement/.test(path)
          ? Promise.reject(new KubernetesError(403, 'Forbidden', 'forbidden', path))
          : list(path, query);
      assert.deepEqual(codes(await preflight(world, [change(world, 'w1')]), 'blocker'), ['unreachable']);
    });
  });
});
