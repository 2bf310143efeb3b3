import assert from 'node:assert/strict';
import { Scene } from './scene.js';

describe('safety monitor, I12: the next boot', () => {
  let scene: Scene;
  beforeEach(() => (scene = new Scene().build()));

  function nextBoot(...errors: string[]): void {
    scene.emit({ type: 'machine.next-boot', vmid: scene.node('worker-1').vmid, node: 'worker-1', errors });
  }

  it('reports a node that leaves the lease unable to boot, even if it is repaired later', async () => {
    scene.kubernetes.lease(['worker-1']);
    nextBoot('STATE');
    assert.deepEqual(await scene.violated(), []);
    scene.kubernetes.lease([]);
    nextBoot();
    assert.deepEqual(await scene.violated(), ['I12']);
  });

  it('reports a node that was changed without the lease', async () => {
    nextBoot('STATE');
    assert.deepEqual(await scene.violated(), ['I12']);
  });

  it('accepts a change that is taken back, and one that was made by hand', async () => {
    await scene.monitor.byHand(() => Promise.resolve(nextBoot('STATE')));
    scene.kubernetes.lease(['worker-1']);
    nextBoot('STATE', 'EPHEMERAL');
    nextBoot('STATE');
    scene.kubernetes.lease([]);
    assert.deepEqual(await scene.violated(), []);
  });
});
