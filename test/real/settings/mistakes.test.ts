import assert from 'node:assert/strict';
import type { V1NodeList, V1PodList, V1PodSpec } from '@kubernetes/client-node';
import { pinnedImage } from '../../../config/shapes/pins';
import { GATEWAY, OLDEST, PORTS } from '../../../lab/real/site';
import { MINUTE, RealLab } from '../harness';
import { testComeBack } from './comeBack';

/** Neither a host nor the VIP has it. */
const NO_HOST = '192.168.77.200';
const MIRROR = `http://${GATEWAY}:${PORTS.registry}`;
const RESOLV_CONF = '/var/lib/kubelet/direct-resolv.conf';

/** Each mistake leaves the cluster and the stack file as it found them. */
describe('mistakes in the settings of real Talos nodes', function () {
  this.timeout(20 * MINUTE);
  let lab: RealLab;

  before(async function () {
    this.timeout(45 * MINUTE);
    lab = await RealLab.startWith(OLDEST, 'test-mistakes', 1, 2);
    const files = [{ op: 'create', path: RESOLV_CONF, permissions: 0o644, content: `nameserver ${GATEWAY}\n` }];
    lab.set('talos.patches.cluster.1', { machine: { files } });
    await lab.proxOps('up');
    // Short limits make a mistake fail soon. The first boot of three nodes on shared cores needs the usual ones.
    lab.set('rollout', { applyTimeout: 30, healthTimeout: 180, nodeReadyTimeout: 120, maxRemediations: 0 });
    await lab.proxOps('up');
  });
  after(() => lab?.close());

  /** Asserts that the first node fails, gets its settings back, and that no other one is begun. */
  async function assertTakenBack(command: string[], node: string, why: RegExp): Promise<void> {
    const { replaced } = await lab.watching(async () => {
      const { code, output } = await lab.command('run', 'prox-ops', ...command);
      assert.equal(code, 3, output);
      assert.match(output, why);
      assert.deepEqual(output.match(/lab-\S+(?= \(\d of \d\))/g), [node]);
    });
    assert.deepEqual(replaced, []);
    await lab.proxOps('health');
  }

  async function withSetting(path: string, wrong: unknown, right: unknown, act: () => Promise<void>): Promise<void> {
    lab.set(path, wrong);
    await act().finally(() => lab.set(path, right));
  }

  const withPatch = (role: string, patch: object, act: () => Promise<void>) =>
    role === 'worker'
      ? withSetting('talos.patches.worker', [patch], undefined, act)
      : withSetting('nodes.lab-ctrl-1.patches', [patch], undefined, act);

  it('takes a wrong name server back', () =>
    withSetting('cluster.nameservers', [NO_HOST], [GATEWAY], () =>
      assertTakenBack(['up'], 'lab-work-1', /no name server answers/),
    ));

  it('takes a wrong registry mirror back', async () => {
    const mirrors = (endpoint: string) => ({
      ...Object.fromEntries(['ghcr.io', 'gcr.io', 'registry.k8s.io'].map((name) => [name, [MIRROR]])),
      'lab.test': [endpoint],
    });
    await withSetting('talos.registryMirrors', mirrors(`http://${GATEWAY}:5999`), mirrors(MIRROR), () =>
      assertTakenBack(['up'], 'lab-work-1', /cannot pull images from lab\.test[^]*Talos logged/),
    );
  });

  it('lets Talos take back a route that cuts the node off', () => {
    const routes = [{ network: `${GATEWAY}/32`, gateway: NO_HOST }];
    return withPatch('worker', { machine: { network: { interfaces: [{ interface: 'eth0', routes }] } } }, () =>
      assertTakenBack(['up'], 'lab-work-1', /its Talos API does not answer/),
    );
  });

  it('takes back a sysctl that does not exist', () =>
    withPatch('worker', { machine: { sysctls: { 'net.core.somaxcon': '4096' } } }, () =>
      assertTakenBack(['roll', '--yes'], 'lab-work-1', /Talos logged:[^]*somaxcon/),
    ));

  it('takes a wrong flag of the only API server back', () =>
    withPatch('controlplane', { cluster: { apiServer: { extraArgs: { 'no-such-flag': 'true' } } } }, () =>
      assertTakenBack(['up'], 'lab-ctrl-1', /Talos logged:[^]*unknown flag: --no-such-flag/),
    ));

  it('takes back a patch with which a node does not boot', () =>
    withPatch('worker', { machine: { files: [{ op: 'append', path: '/var/none/x', content: 'x' }] } }, () =>
      assertTakenBack(['roll', '--yes'], 'lab-work-1', /settings of lab-work-1/),
    ));

  it('stops a bare pulumi up at the first node, and takes its mistake back', () =>
    withSetting('talos.kubelet', { extraArgs: { 'max-pod': '250' } }, undefined, async () => {
      const { code, output } = await lab.command('run', 'pulumi', 'up', '--stack', 'lab', '--yes', '--skip-preview');
      assert.notEqual(code, 0);
      assert.equal(new Set(output.match(/The settings of lab-\S+ could not be changed/g)).size, 1, output);
      await lab.proxOps('health');
    }));

  it('applies a right setting to all nodes', async () => {
    lab.set('talos.kubelet', { extraArgs: { 'max-pods': '200' } });
    await lab.proxOps('up');
    const { items } = await lab.get<V1NodeList>('nodes');
    assert.deepEqual(
      items.map(({ status }) => status?.capacity?.['pods']),
      ['200', '200', '200'],
    );
    assert.deepEqual(JSON.parse(await lab.proxOps('plan', '--json')).nodes, []);
  });

  // In a container, Talos refuses `forwardKubeDNSToHost: false`. This flag gives new pods the same name server.
  it('recreates the CoreDNS pods after a new resolv.conf of the kubelet, so that they ask the new name server', async () => {
    const dnsPods = async () =>
      (await lab.get<V1PodList>('pods', '--namespace=kube-system', '--selector=k8s-app=kube-dns')).items;
    const boots = async (): Promise<unknown[]> =>
      (await lab.get<V1NodeList>('nodes')).items.map(({ status }) => status?.nodeInfo?.bootID);
    await lab.succeeds('monitor', '--wait');
    const before = await boots();
    assert.match(await lookUp('before', { dnsPolicy: 'Default' }), /on 169\.254\.116\.108:53: no such host/);
    const old = (await dnsPods()).map(({ metadata }) => metadata?.uid);
    lab.set('talos.kubelet.extraArgs.resolv-conf', RESOLV_CONF);
    assert.doesNotMatch(await lab.proxOps('roll', '--yes'), /may not notice/);
    assert.deepEqual(await boots(), before);
    assert.match(await lookUp('after', { dnsPolicy: 'Default' }), new RegExp(`on ${GATEWAY}:53: no such host`));
    assert.match(await lookUp('service', {}), /no such host/);
    const items = await dnsPods();
    assert.deepEqual(
      items.map(({ metadata }) => old.includes(metadata?.uid)),
      [false, false],
    );
    for (const { metadata, status } of items)
      assert.match(
        await lookUp(metadata!.name!, { dnsPolicy: 'None', dnsConfig: { nameservers: [status!.podIP!] } }),
        /no such host/,
      );
  });

  /** The answer that a new pod gets for an outside name. The lab's name server answers every question with "no such host". */
  async function lookUp(name: string, dns: Partial<V1PodSpec>): Promise<string> {
    const containers = [{ name: 'lookup', image: pinnedImage('agnhost'), args: ['connect', `${name}.example.:443`] }];
    await lab.apply({
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: { name },
      spec: { containers, restartPolicy: 'Never', ...dns },
    });
    await lab.kubectl('wait', `pod/${name}`, '--for=jsonpath={.status.phase}=Failed', '--timeout=3m');
    return lab.kubectl('logs', name).finally(() => lab.kubectl('delete', 'pod', name));
  }

  // Mocha runs a nested suite after all tests above.
  describe('an application that does not come back', function () {
    this.bail(true);
    testComeBack(() => lab);
  });
});
