import assert from 'node:assert/strict';
import { cordoned, generations, setKey, untilUnknown } from '../../support/engine-cluster';
import type { EngineLab } from '../../support/engine-lab';
import { assertInvariants } from '../../support/invariants';
import { QUICK_ROLL } from '../../support/rollout-cluster';

const [NODE, VM, HOST] = ['k8s-work-5', 8008, 'heimdall'];

/** Needs k8s-work-5 as the only node of heimdall, with replicas on its data disk. Leaves Proxmox without that host. */
export function testDeadNode(engine: EngineLab): void {
  describe('a worker whose machine is dead', () => {
    it('gets a new VM after its VM was deleted by hand, which stops a direct pulumi refresh and up', async () => {
      const before = generations(engine)[NODE];
      engine.lab.parts.proxmox.byHand.stop(VM);
      engine.lab.parts.proxmox.byHand.remove(VM);
      for (const command of ['refresh', 'up'])
        assert.match(
          await engine.pulumiFails(command, '--yes', '--skip-preview'),
          /prox-ops roll --replace k8s-work-5/,
        );
      await untilUnknown(engine, NODE);
      await engine.exits(0, ...QUICK_ROLL, '--nodes', NODE);
      assert.notEqual(generations(engine)[NODE], before);
      assert.equal(await cordoned(engine, NODE), false);
      await engine.exits(0, 'health');
      await assertInvariants(engine);
    });

    it('gets a new machine on another host after its host was removed from the Proxmox cluster', async () => {
      const { byHand } = engine.lab.parts.proxmox;
      byHand.removeHost(HOST);
      byHand.removeHostFolder(HOST);
      setKey(engine, `nodes.${NODE}.host`, 'odin');
      await untilUnknown(engine, NODE);
      assert.match(await engine.exits(0, 'roll', '--yes'), /k8s-work-5 gets an empty data disk/);

      assert.equal(engine.lab.status().vms.find(({ name }) => name === NODE)?.host, 'odin');
      // It fails while LINSTOR lacks a replica of the lost disk.
      await engine.exits(0, 'health');
      assert.doesNotMatch(await engine.pulumiSucceeds('stack', 'export'), /"nodeName": "heimdall"/);
    });
  });
}
