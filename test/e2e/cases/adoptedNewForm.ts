import assert from 'node:assert/strict';
import { dataDisk } from '../../support/engine-cluster';
import type { HandmadeLab } from '../../support/handmade-lab';
import { addSysctl, adoptUnnoticed, assertHeld, assertNothingToDo, destroyWithoutLoss } from '../../support/public-lab';

const VM_ID = 101;

/** Needs the single node cp with a data disk and the documents of Talos 1.14, not yet adopted. Destroys it. */
export function testAdoptedNewForm(lab: HandmadeLab): void {
  const configuration = async () => (await lab.machine(lab.spec.nodes[0])).configuration;

  before(() => void (dataDisk(lab.engine, 'cp').content.state['photos'] = 'cp'));

  it('is adopted without a restart, and then has an empty plan', () => adoptUnnoticed(lab));

  it('gets a setting without a restart, and keeps its documents', async () => {
    const before = lab.bootId('cp');
    assert.match(await configuration(), /kind: KubeletConfig/);
    addSysctl(lab, 'cluster');
    assert.doesNotMatch(await lab.proxOps(0, 'up', '--yes'), /documents:[^]*DiscoveryIdentityConfig/);
    assert.match(await configuration(), /max_map_count/);
    assert.match(await configuration(), /kind: KubeletConfig/);
    assert.equal(lab.bootId('cp'), before);
    await assertNothingToDo(lab);
  });

  it('is not destroyed while a snapshot has its data disk', async () => {
    const qm = (verb: string) => lab.engine.lab.parts.proxmox.console.run(['qm', verb, String(VM_ID), 'monday']);
    await qm('snapshot');
    assert.match(await lab.proxOps(2, 'destroy', '--yes'), /qm delsnapshot 101 monday/);
    assert.ok(lab.vm(VM_ID));
    await qm('delsnapshot');
  });

  it('gives that disk to its holder before destroy, which names it', async () => {
    lab.watch();
    assert.match(await destroyWithoutLoss(lab), /qm destroy 1000101/);
    assertHeld(lab, 'cp', VM_ID);
  });
}
