import assert from 'node:assert/strict';
import { cordoned, editStack, generations, untilUnknown } from '../support/engine-cluster';
import { assertInvariants } from '../support/invariants';
import { useCluster } from '../support/lab-suite';
import { testManualMetadata } from './cases/manualMetadata';

const NODES = ['k8s-ctrl-1', 'k8s-work-1', 'k8s-work-2', 'k8s-work-3', 'k8s-work-5'];
const NODE = 'k8s-work-5';
const VM = 8008;
const BASE = 160;

/** Its replicas are on its data disk, which the next VM gets. */
describe('a worker whose machine is dead', () => {
  const rollout = { drainTimeout: 90, drainAttempts: 1, strategy: 'replace' };
  const engine = useCluster({ base: BASE, nodes: NODES, rollout });

  it('is replaced on request when its VM was deleted by hand', async () => {
    const before = generations(engine);
    engine.lab.parts.proxmox.byHand.stop(VM);
    engine.lab.parts.proxmox.byHand.remove(VM);
    await untilUnknown(engine, NODE);
    const { code, output } = await engine.proxOps('roll', '--yes', '--replace', NODE);
    assert.equal(code, 0, output);
    assert.notEqual(generations(engine)[NODE], before[NODE]);
    assert.equal(await cordoned(engine, NODE), false);
    await assertInvariants(engine);
  });

  it('joins again when its VM was deleted by hand and removed from the state with pulumi refresh', async () => {
    engine.lab.parts.proxmox.byHand.stop(VM);
    engine.lab.parts.proxmox.byHand.remove(VM);
    for (const command of ['refresh', 'up'])
      assert.match(await engine.pulumiFails(command, '--yes', '--skip-preview'), /prox-ops roll --replace k8s-work-5/);
    await untilUnknown(engine, NODE);
    const { code, output } = await engine.proxOps('roll', '--yes', '--nodes', NODE);
    assert.equal(code, 0, output);
    await engine.exits(0, 'health');
    await assertInvariants(engine);
  });

  it('gets a new machine on another host after its host was removed from the Proxmox cluster', async () => {
    const [name, host] = ['k8s-work-1', 'thor'];
    const { byHand } = engine.lab.parts.proxmox;
    byHand.removeHost(host);
    byHand.removeHostFolder(host);
    editStack(engine, (document, nodes) => document.setIn([...nodes, name, 'host'], 'odin'));
    await untilUnknown(engine, name);
    const output = await engine.exits(0, 'roll', '--yes');
    assert.match(output, /k8s-work-1 gets an empty data disk/);

    assert.equal(engine.lab.status().vms.find((vm) => vm.name === name)?.host, 'odin');
    // It fails while LINSTOR lacks a replica of the lost disk.
    await engine.exits(0, 'health');
    assert.doesNotMatch((await engine.pulumi(['stack', 'export'])).stdout, /"nodeName": "thor"/);
  });

  testManualMetadata(engine, NODE);
});
