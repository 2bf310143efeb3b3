import assert from 'node:assert/strict';
import { SettingsChange, type SettingsMethod } from '../../../../operations/src/methods/settings/settingsChange';
import { World } from '../../support/world';

describe("new settings while Proxmox's HA manager is dead", () => {
  async function isCordonedFor(method: SettingsMethod): Promise<[boolean, string]> {
    const world = new World();
    const deadManager = (): Promise<object> => Promise.resolve({ host: 'pve1', resources: ['vm:8011'] });
    Object.assign(world.proxmox.memberships, { deadManager });
    const settings = { method, updateVm: () => Promise.resolve(), timeout: 20 };
    const leaving = new SettingsChange(world.inputs('w1'), world.run('run-1'), settings).leave();
    const why = await world.clock.run(leaving.then(() => '', String));
    return [world.node('w1').spec?.unschedulable === true, why];
  }

  it('do not drain a node whose VM must be stopped', async () => {
    const [isCordoned, why] = await isCordonedFor('restart');
    assert.match(why, /HA manager on pve1 has stopped working/);
    assert.ok(!isCordoned);
  });

  it('drain a node whose VM keeps running', async () => {
    assert.ok((await isCordonedFor('drain'))[0]);
  });
});
