import assert from 'node:assert/strict';
import { OLD, Scene } from './scene.js';

describe('safety monitor, I10: API servers', () => {
  let scene: Scene;
  const answers = (serves: boolean): void =>
    scene.emit({ type: 'machine.static-pods', node: 'control-1', version: '', revision: '', serves });
  const replaced = (): void => {
    scene.leave('control-1');
    answers(false);
    scene.deleteVm('control-1');
    scene.join('control-1', OLD);
  };

  beforeEach(() => {
    scene = new Scene().build();
    answers(true);
  });

  it('reports a node that leaves before the API server of a replaced one answers', async () => {
    replaced();
    scene.leave('control-2');
    assert.deepEqual(await scene.violated(), ['I10']);
  });

  it('accepts that the same node is replaced again, and the next one when it answers', async () => {
    replaced();
    replaced();
    answers(true);
    scene.leave('control-2');
    assert.deepEqual(await scene.violated(), []);
  });

  it('ignores an API server that fails while its node is in service', async () => {
    for (const cordoned of [true, false]) scene.kubernetes.set('control-1', { cordoned });
    answers(false);
    scene.leave('control-2');
    assert.deepEqual(await scene.violated(), []);
  });
});
