import assert from 'node:assert/strict';
import { Scene } from './scene.js';

const NODE = 'worker-3';

describe('safety monitor, I19: an adoption', () => {
  let scene: Scene;

  beforeEach(() => {
    scene = new Scene().build();
    // Most labs with a foreign cluster have no workloads, and so no armed monitor.
    scene.monitor.disarm();
  });

  const adopting = (act: () => unknown) => scene.monitor.adopting(async () => act());
  const reported = async () => (await scene.verdict('I19')).violations.map(({ what }) => what);
  const change = (type: 'machine.changed' | 'vm.changed', vmid = scene.node(NODE).vmid) =>
    scene.emit({ type, vmid, name: 'talos-w3', generation: 6, before: 'a', after: 'b' });
  const request = (api: 'talos' | 'proxmox', method: string) =>
    scene.emit({ type: 'api.write', api, method, path: '', subject: NODE });

  const HARMS = {
    'got another machine configuration': () => change('machine.changed'),
    'got other hardware': () => change('vm.changed'),
    'got the request ApplyConfiguration': () => request('talos', 'ApplyConfiguration'),
    'got the request Reboot': () => request('talos', 'Reboot'),
    'was cordoned': () => scene.kubernetes.set(NODE, { cordoned: true }),
  };
  for (const [harm, act] of Object.entries(HARMS))
    it(`reports a node that ${harm}`, async () => {
      await adopting(act);
      assert.deepEqual(await reported(), [`${NODE} ${harm} during its adoption`]);
    });

  it('reports a VM that is stopped and deleted', async () => {
    await adopting(() => scene.deleteVm(NODE));
    const harms = ['was asked to stop', 'went down', 'lost its VM'];
    assert.deepEqual(
      await reported(),
      harms.map((harm) => `${NODE} ${harm} during its adoption`),
    );
  });

  it('accepts tags, a new template and what the operator does', async () => {
    await adopting(async () => {
      request('proxmox', 'PUT');
      change('vm.changed', 9000);
      await scene.monitor.byHand(async () => request('talos', 'Reboot'));
    });
    assert.deepEqual(await reported(), []);
  });

  it('accepts changes after a command of the adoption, also if that has failed', async () => {
    await assert.rejects(adopting(() => assert.fail()));
    scene.replace(NODE);
    assert.deepEqual(await reported(), []);
  });
});
