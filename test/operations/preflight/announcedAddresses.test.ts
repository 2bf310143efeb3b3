import assert from 'node:assert/strict';
import { deploy, of } from '../support/controllers';
import { change, cluster, NODES, preflight } from '../support/preflight';
import type { World } from '../support/world';

const POLICY = '/apis/cilium.io/v2alpha1/ciliuml2announcementpolicies/lan';
const SERVICE = '/api/v1/namespaces/default/services/proxy';

describe('an address that Cilium announces, with externalTrafficPolicy: Local', () => {
  let world: World;

  beforeEach(() => {
    world = cluster();
    world.kubernetes.put(POLICY, { spec: { loadBalancerIPs: true } });
    world.kubernetes.put(SERVICE, {
      metadata: { namespace: 'default' },
      spec: { externalTrafficPolicy: 'Local', selector: { app: 'proxy' } },
      status: { loadBalancer: { ingress: [{ ip: '10.0.2.80' }] } },
    });
    deploy(world, 'Deployment', 'proxy', ['w1']);
    cilium('1.20.1');
  });

  function cilium(version: string): void {
    const spec = { containers: [{ image: `cilium:v${version}@sha256:1` }] };
    world.pod('cilium', 'w2', { metadata: of('DaemonSet', 'cilium', { 'k8s-app': 'cilium' }), spec });
  }

  const plan = async () =>
    (await preflight(world, [change(world, 'w1')])).map(({ severity, found }) => `${severity}: ${found}`).join('\n');

  it('gets a warning if the drain moves its pod', async () => {
    assert.match(await plan(), /^warning: 10.0.2.80 may stop answering/);
  });

  for (const [title, arrange] of Object.entries<() => void>({
    'Cilium follows the pods': () => cilium('1.20.10'),
    'no policy selects the Service': () =>
      void (world.kubernetes.at(POLICY).spec.serviceSelector = { matchLabels: { announce: 'yes' } }),
    'the traffic policy is Cluster': () => void (world.kubernetes.at(SERVICE).spec.externalTrafficPolicy = 'Cluster'),
    'its pod is on another node': () => deploy(world, 'Deployment', 'proxy', ['w2']),
    'every node keeps a pod': () =>
      NODES.forEach((node, index) => world.pod(`proxy-${index}`, node, { metadata: of('DaemonSet', 'proxy') })),
  }))
    it(`gets none if ${title}`, async () => {
      arrange();
      assert.equal(await plan(), '');
    });
});
