import assert from 'node:assert/strict';
import { GATEWAY, PORTS } from '../../../lab/real/site';
import { MINUTE, RealLab } from '../harness';

/** In the lab's network, where nothing has it. */
const NOBODY = '192.168.77.3';
const WORKER = 'lab-work-1';

describe('a first build of real Talos nodes, with one mistake after the other', function () {
  this.timeout(20 * MINUTE);
  let lab: RealLab;

  before(async () => (lab = await RealLab.start('test-first-build', 1, 1)));
  after(() => lab?.close());

  function pullFrom(host: string): void {
    const mirrors = ['registry.k8s.io', 'ghcr.io', 'gcr.io'].map((name) => [
      name,
      [`http://${host}:${PORTS.registry}`],
    ]);
    lab.set('talos.registryMirrors', Object.fromEntries(mirrors));
  }

  it('names the network of a VM that never answers', async () => {
    lab.set('cluster.vlan', 930);
    await lab.stopsAt(/runs, but does not answer at [\d.]+, on the bridge vmbr0 in VLAN 930\..* Console/, 'up');
    lab.set('cluster.vlan', undefined);
  });

  it('names a gateway that does not answer', async () => {
    lab.set('cluster.gateway', NOBODY);
    pullFrom('192.0.2.5');
    await lab.stopsAt(/The gateway 192\.168\.77\.3 does not answer/, 'up', '--yes');
    lab.set('cluster.gateway', GATEWAY);
  });

  it('names a dead name server', async () => {
    lab.set('cluster.nameservers', [NOBODY]);
    pullFrom('mirror.test');
    await lab.stopsAt(/No name server answers .* Check cluster\.nameservers/, 'up', '--yes');
    lab.set('cluster.nameservers', [GATEWAY]);
  });

  it('names a registry that cannot be reached', async () => {
    pullFrom(NOBODY);
    await lab.stopsAt(/failed to pull .* Check talos\.registryMirrors/, 'up', '--yes');
    pullFrom(GATEWAY);
  });

  it('finishes after the corrections, although it is stopped in its bootstrap', async () => {
    await lab.stopsAt(/created etcd cluster/, 'up', '--yes');
    const output = await lab.proxOps('up');
    assert.match(output, /The cluster lab is built/);
    assert.doesNotMatch(output, /will be deleted/);
    await lab.proxOps('health', '--wait');
  });

  it('names the dead name server of a later VM, advises no other VM, and takes the correction', async () => {
    lab.set('rollout', { nodeReadyTimeout: 90, maxRemediations: 0 });
    lab.set('cluster.nameservers', [NOBODY]);
    // In a container, Talos needs no time server. So the first name that it must look up is that of a registry.
    pullFrom('mirror.test');
    const held = await lab.command('run', 'prox-ops', 'roll', '--yes', '--replace', WORKER);
    assert.equal(held.code, 4, held.output);
    const status = (await lab.command('run', 'prox-ops', 'status')).output.replaceAll(/\s+/g, ' ');
    assert.match(status, /lab-work-1 is down\. No name server answers the machine \(192\.168\.77\.3\)/);
    assert.doesNotMatch(status, /--replace|qm stop/);
    lab.set('rollout', {});
    lab.set('cluster.nameservers', [GATEWAY]);
    pullFrom(GATEWAY);
    const before = await lab.machines();
    await lab.proxOps('roll', '--yes');
    await lab.proxOps('health', '--wait');
    assert.deepEqual(
      (await lab.machines()).map(({ generation }) => generation),
      before.map(({ generation }) => generation),
    );
  });
});
