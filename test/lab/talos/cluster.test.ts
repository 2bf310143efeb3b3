import assert from 'node:assert/strict';
import { applying } from './applying.js';
import { routing } from './routing.js';
import { Site, VERSION } from './site.js';
import { testBase } from '../../support/network';

describe('talos: a cluster and the real talosctl', () => {
  let site: Site;
  before(async () => {
    site = await Site.open();
    await site.cluster();
  });
  after(() => site?.close());

  it('reports version, schematic and extensions', async () => {
    const [version, extensions] = await Promise.all([
      site.ok('version', '--json', '-n', site.address(4)),
      site.ok('get', 'extensions', '-o', 'json', '-n', site.address(4)),
    ]);
    assert.match(version.stdout, new RegExp(`"tag":\\s*"${VERSION}"`));
    const found = extensions.stdout.match(/"(name|version)": "[^"]+"/g)?.join(' ');
    assert.match(found ?? '', /"name": "drbd" "version": "9\.\d+\.\d+-v1\.13\.0"/);
    assert.match(found ?? '', new RegExp(`"name": "schematic" "version": "${site.schematic}"`));
  });

  it('is ready when services, etcd and the Node are ready, and otherwise reports unmet conditions', async () => {
    const status = () => site.ok('get', 'machinestatus', '-o', 'jsonpath={.spec}', '-n', site.address(1));
    assert.deepEqual(JSON.parse((await status()).stdout), {
      stage: 'running',
      status: { ready: true, unmetConditions: [] },
    });
    site.kubernetes.unready.add('control-1');
    await site.until('the Node is seen', async () => (await status()).stdout.includes('nodeReady'));
    const { status: found } = JSON.parse((await status()).stdout) as { status: { unmetConditions: object[] } };
    site.kubernetes.unready.delete('control-1');
    assert.deepEqual(found.unmetConditions, [{ name: 'nodeReady', reason: 'node "control-1" is not ready' }]);
  });

  it('has the other resources that users and the provider read', async () => {
    const node = ['-n', site.address(4)];
    const expected: Record<string, RegExp> = {
      links: /eth0 .*bc:24:11:00:00:01/,
      addresses: new RegExp(String.raw`eth0/127\.${testBase(103)}\.67\.4/24`),
      securitystates: /securitystate .*false/,
      platformmetadatas: /nocloud/,
      members: /control-3 .*controlplane/,
      hostname: /worker-1/,
      nodename: /worker-1/,
      systeminformation: /QEMU/,
      disks: /sdb .*215 GB/,
      discoveredvolumes: /sdb .*gpt/,
      volumestatus: /EPHEMERAL .*ready/,
      rd: /machinestatuses\.runtime\.talos\.dev/,
    };
    await Promise.all(
      Object.entries(expected).map(async ([kind, pattern]) =>
        assert.match((await site.ok('get', kind, ...node)).stdout.trim(), pattern, kind),
      ),
    );
    const missing = await site.run('get', 'machinestatus', 'nobody', ...node);
    assert.match(missing.stderr, /code = NotFound/);
  });

  it('reports the size of a directory', async () => {
    const { stdout } = await site.ok('usage', '/var/lib/containerd', '-n', site.address(4));
    assert.match(stdout, /\b6 +\.\n$/);
  });

  it('lists no mounts without a user volume', async () => {
    const { stdout } = await site.ok('get', 'mountstatuses.block.talos.dev', '-o', 'json', '-n', site.address(4));
    assert.equal(stdout, '');
  });

  it('returns the machine configuration to an administrator', async () => {
    const node = ['-n', site.address(4)];
    const { stdout } = await site.ok('get', 'machineconfig', 'v1alpha1', '-o', 'jsonpath={.spec}', ...node);
    assert.equal(stdout.trim(), site.read('worker-1.yaml').trim());
  });

  it('lists services by role', async () => {
    const [worker, control] = await Promise.all(
      [4, 1].map(async (last) => (await site.ok('service', '-n', site.address(last))).stdout),
    );
    assert.match(worker!, /kubelet +Running +OK/);
    assert.match(worker!, /ext-qemu-guest-agent +Running/);
    assert.doesNotMatch(worker!, /etcd/);
    assert.match(control!, /etcd +Running +OK/);
    assert.match(control!, /trustd +Running/);
  });

  it('returns the kubeconfig', async () => {
    const { stdout } = await site.ok('kubeconfig', '-', '--merge=false', '-n', site.address(1));
    assert.match(stdout, /admin@lab/);
    assert.match((await site.run('kubeconfig', '-', '-n', site.address(4))).stderr, /only available on control plane/);
  });

  it('starts Kubernetes with the settings in the configuration, and registers the nodes', () => {
    const { pki } = site.kubernetes;
    assert.equal(pki?.endpoint, `https://127.${testBase(103)}.67.20:6443`);
    assert.equal(pki.kubernetesVersion, 'v1.34.1');
    assert.match(pki.ca.key, /PRIVATE KEY/);
    assert.match(pki.serviceAccountKey, /PRIVATE KEY/);
    assert.deepEqual([pki.podSubnets, pki.serviceSubnets], [['10.244.0.0/16'], ['10.96.0.0/12']]);
    assert.deepEqual(
      site.fleet
        .apiServers()
        .map(({ node }) => node)
        .sort(),
      ['control-1', 'control-2', 'control-3'],
    );
    assert.equal(site.kubernetes.nodes.get('worker-1')?.kubelet, 'v1.34.1');
  });

  it('starts a satellite only on nodes with the drbd extension and a data disk', () => {
    assert.deepEqual([...site.storage.satellites], ['worker-1']);
  });

  it('writes no secrets to the event log', () => {
    const log = JSON.stringify(site.world.events.all());
    assert.match(log, /talos\.identity/);
    assert.doesNotMatch(log, /PRIVATE KEY|BEGIN CERTIFICATE|LS0tLS1/);
    assert.equal(new Set(site.eventsOf('talos.identity').map(({ fingerprint }) => fingerprint)).size, 1);
  });

  describe('calls', () => routing(() => site));

  describe('configurations', () => applying(() => site));

  // Must be last, because it shuts a machine down.
  describe('hypervisor', () => {
    it('has a guest agent, and shuts down on request', async () => {
      const { vmid } = site.fleet.byNode('worker-1')!;
      assert.equal(site.hypervisors.agentPing(vmid), true);
      await site.hypervisors.shutdown(vmid);
      await site.until('the machine is off', () => site.fleet.byNode('worker-1') === undefined);
      assert.equal(site.kubernetes.nodes.has('worker-1'), false);
      assert.equal(site.hypervisors.agentPing(vmid), false);
      const stages = site.eventsOf('machine.stage').filter(({ vmid: id }) => id === vmid);
      assert.equal(stages.at(-1)?.stage, 'shutting down');
      assert.ok(site.eventsOf('machine.down').some(({ node }) => node === 'worker-1'));
    });
  });
});
