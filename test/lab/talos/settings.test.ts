import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { parseAllDocuments } from 'yaml';
import { FASTEST } from '../../../lab/world/durations.js';
import { Site } from './site.js';

const DEAD = '203.0.113.1';
const NODES = { 'control-1': 1, 'worker-1': 2 };
type Node = keyof typeof NODES;

describe('talos: changed settings', () => {
  let site: Site;
  before(async () => {
    site = await Site.open({ ...FASTEST, pullRetries: 10 });
    await site.cluster(1, 1);
  });
  after(() => site?.close());
  afterEach(async () => {
    for (const node of ['control-1', 'worker-1'] as const) assert.equal((await apply({}, ['no-reboot'], node)).code, 0);
    await site.until('both kubelets run', () => site.kubernetes.nodes.size === 2);
  });

  const ask = (...args: string[]) => site.run(...args, '-n', site.address(2));
  const output = async (...args: string[]) => (await site.ok(...args, '-n', site.address(2))).stdout;
  const stored = (id: string) => output('get', 'machineconfig', id, '-o', 'jsonpath={.spec}');

  /** Applies the node's first configuration with further keys of `machine`. */
  function apply(machine: object, mode: string[], node: Node = 'worker-1') {
    const documents = parseAllDocuments(site.read(`${node}.yaml`));
    for (const [path, value] of Object.entries(machine)) documents[0]!.setIn(['machine', ...path.split('.')], value);
    const file = site.file('changed.yaml');
    writeFileSync(file, documents.map(String).join(''), { mode: 0o600 });
    return site.run('apply-config', '--file', file, '--mode', ...mode, '-n', site.address(NODES[node]));
  }

  async function powerCycle(stage: string): Promise<void> {
    const { vmid, bootId } = site.fleet.byNode('worker-1')!;
    site.hypervisors.stop(vmid);
    site.hypervisors.start(vmid);
    await site.until('the next boot', () =>
      site.fleet.running().some((one) => one.vmid === vmid && one.bootId !== bootId && one.stage === stage),
    );
    await site.eventually('version', '-n', site.address(2));
  }

  const LABEL = { nodeLabels: { changed: 'setting' } };
  const isLabelled = () => site.fleet.byNode('worker-1')?.nodeLabels['changed'] !== undefined;
  const TYPO = { 'kubelet.extraArgs': { 'max-pod': '250' } };

  it('does not store a trial, and reverts it after the timeout', async () => {
    assert.match((await apply(LABEL, ['try', '--timeout', '1h'])).stderr, /automatically reverted back in 60m0s/);
    assert.equal(isLabelled(), true);
    assert.doesNotMatch(await stored('persistent'), /changed: setting/);
    await site.passAnHour();
    await site.until('the revert', () => !isLabelled());
    assert.match(await output('logs', 'machined', '--tail', '1'), /rolling back the configuration/);
  });

  it('ends a trial with the next apply', async () => {
    await apply(LABEL, ['try', '--timeout', '1h']);
    await apply(LABEL, ['no-reboot']);
    await site.passAnHour();
    for (const id of ['v1alpha1', 'persistent']) assert.match(await stored(id), /changed: setting/);
  });

  it('reports a change when it becomes active, but not a label or a taint', async () => {
    const before = site.eventsOf('machine.changed').length;
    const changes = () => site.eventsOf('machine.changed').length - before;
    const taints = { 'kubelet.extraConfig': { registerWithTaints: [{ key: 'a', effect: 'NoSchedule' }] } };
    assert.equal((await apply({ ...LABEL, ...taints }, ['no-reboot'])).code, 0);
    await apply({ sysctls: { 'vm.swappiness': '1' } }, ['staged']);
    assert.equal(changes(), 0);
    await powerCycle('running');
    assert.equal(changes(), 1);
    await apply({}, ['no-reboot']);
    const [there, back] = site.eventsOf('machine.changed').slice(before);
    assert.deepEqual([back?.before, back?.after], [there?.after, there?.before]);
  });

  it('refuses a trial that needs a reboot', async () => {
    assert.match((await apply({ env: { A: 'b' } }, ['try'])).stderr, /can't be applied in immediate mode/);
  });

  it('activates a staged configuration at the next boot, which has no persistent resource', async () => {
    assert.match((await apply(LABEL, ['staged'])).stderr, /Staged configuration to be applied after the next reboot/);
    assert.doesNotMatch(await stored('v1alpha1'), /changed: setting/);
    assert.match(await stored('persistent'), /changed: setting/);
    await powerCycle('running');
    assert.equal(isLabelled(), true);
    assert.match((await ask('get', 'machineconfig', 'persistent')).stderr, /NotFound/);
  });

  it('restarts a kubelet with an unknown flag in a loop, also after a boot, until it is repaired', async () => {
    const error = /"command failed" err="failed to parse kubelet flag: unknown flag: --max-pod"/;
    await apply(TYPO, ['no-reboot']);
    assert.equal(site.kubernetes.nodes.has('worker-1'), false);
    assert.match(await output('logs', 'kubelet', '--tail', '1'), error);
    assert.match(
      await output('service', 'kubelet'),
      /STATE +Waiting\n.*EVENTS +\[Waiting\]: Error running.*\[Running\]/s,
    );
    await powerCycle('booting');
    assert.match(await output('logs', 'kubelet'), error);
    await apply({ 'kubelet.extraArgs': { 'max-pods': '250' } }, ['no-reboot']);
    await site.until('its kubelet is back', () => site.kubernetes.nodes.has('worker-1'));
    assert.match(
      await output('service', 'kubelet'),
      /STATE +Running\nHEALTH +OK\nEVENTS +\[Running\]: Health check succ/,
    );
    assert.deepEqual([site.stage('worker-1'), site.kubernetes.nodes.has('worker-1')], ['running', true]);
  });

  it('keeps the API server of a control plane whose kubelet crashes', async () => {
    await apply(TYPO, ['no-reboot'], 'control-1');
    assert.deepEqual([site.kubernetes.nodes.has('control-1'), site.fleet.apiServers().length], [false, 1]);
  });

  it('logs a sysctl that does not exist, and writes the others', async () => {
    await apply({ sysctls: { 'vm.max_map_cont': '1', 'vm.max_map_count': '2' } }, ['no-reboot']);
    const statuses = await output('get', 'kernelparamstatuses');
    assert.match(statuses, /proc\.sys\.vm\.max_map_count +1 +2 /);
    assert.doesNotMatch(statuses, /max_map_cont/);
    assert.match(
      await output('logs', 'controller-runtime', '--tail', '2'),
      /controller failed .*KernelParamSpecController.*open \/proc\/sys\/vm\/max_map_cont: no such file or directory/,
    );
  });

  it('pulls an image that exists, and reports one that does not', async () => {
    assert.equal((await ask('image', 'pull', 'registry.k8s.io/kube-proxy:v1.34.2')).code, 0);
    assert.match((await ask('image', 'pull', 'registry.k8s.io/kube-proxy:v1.34.99')).stderr, /NotFound.*: not found/s);
  });

  it('falls back from a dead mirror to the registry, unless that is switched off', async () => {
    const mirror = (skipFallback: boolean) => ({
      registries: { mirrors: { 'registry.k8s.io': { endpoints: [`http://${DEAD}:5000`], skipFallback } } },
    });
    await apply(mirror(false), ['no-reboot']);
    assert.equal((await ask('image', 'pull', 'registry.k8s.io/pause:3.1')).code, 0);
    await apply(mirror(true), ['no-reboot']);
    assert.equal((await ask('image', 'pull', 'registry.k8s.io/pause:3.1')).code, 0, 'the machine has it already');
    const error = /dial tcp 203\.0\.113\.1:5000: i\/o timeout/;
    assert.match((await ask('image', 'pull', 'registry.k8s.io/pause:3.2')).stderr, error);
    assert.match(await output('logs', 'machined', '--tail', '1'), error);
  });

  it('resolves names while one name server answers', async () => {
    await apply({ 'network.nameservers': [DEAD, site.address(254)] }, ['no-reboot']);
    assert.match((await ask('time', '--check', 'name.invalid')).stderr, /lookup name\.invalid .*no such host/);
    await apply({ 'network.nameservers': [DEAD] }, ['no-reboot']);
    assert.match((await ask('time', '--check', 'name.invalid')).stderr, /server misbehaving/);
    assert.match(
      (await ask('image', 'pull', 'registry.k8s.io/pause:3.3')).stderr,
      /lookup registry.k8s.io .*misbehaving/,
    );
  });

  it('keeps its own network with a dead default gateway, but reaches no name server beyond it', async () => {
    await apply({ 'network.interfaces': [{ interface: 'eth0', routes: [{ gateway: DEAD }] }] }, ['no-reboot']);
    assert.match((await ask('time', '--check', 'name.invalid')).stderr, /server misbehaving/);
  });

  const CUTS: Record<string, [Node, () => object]> = {
    'a dead route to its own network': [
      'worker-1',
      () => ({ routes: [{ network: `${site.address(0)}/25`, gateway: DEAD }] }),
    ],
    'another address': ['control-1', () => ({ dhcp: false, addresses: [`${site.address(99)}/24`] })],
  };
  for (const [title, [node, link]] of Object.entries(CUTS))
    it(`is cut off by ${title} until the trial ends`, async () => {
      const version = ['version', '-n', site.address(NODES[node])];
      const applied = await apply(
        { 'network.interfaces': [{ interface: 'eth0', ...link() }] },
        ['try', '--timeout', '1h'],
        node,
      );
      assert.equal(applied.code, 0, applied.stderr);
      assert.equal(site.kubernetes.nodes.has(node), false);
      assert.equal(site.fleet.hasQuorum(), node === 'worker-1');
      assert.notEqual((await site.run(...version)).code, 0);
      await site.passAnHour();
      await site.until('its kubelet is back', () => site.kubernetes.nodes.has(node));
      await site.eventually(...version);
    });
});
