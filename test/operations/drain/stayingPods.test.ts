import assert from 'node:assert/strict';
import { renewDnsPods } from '../../../operations/src/drain/stayingPods';
import { KubernetesError } from '../../../operations/src/clients/kubernetes';
import { continueStep } from '../../../operations/src/lifecycle/steps';
import { dnsPod, of } from '../support/controllers';
import { World } from '../support/world';

describe('pods that stay on a node whose new settings only new pods see', () => {
  let world: World;

  async function evicted(): Promise<string[]> {
    const names: string[] = [];
    world.kubernetes.onEvict = ({ metadata }) => void names.push(metadata.name);
    const { ctx, deps } = world.run('run-1');
    await world.clock.run(continueStep('drain', world.inputs('w1'), renewDnsPods, ctx, deps));
    return names;
  }

  beforeEach(() => {
    world = new World();
    dnsPod(world, 'dns-here', 'w1');
    dnsPod(world, 'dns-there', 'w2');
    world.pod('cni', 'w1', { metadata: of('DaemonSet', 'cni') });
  });

  it('are restarted if they serve DNS, and otherwise named', async () => {
    assert.deepEqual(await evicted(), ['dns-here']);
    assert.match(world.log, /until they are recreated: default\/cni$/m);
  });

  it('are named if a budget refuses their eviction', async () => {
    world.kubernetes.onWrite = (line) => {
      if (line.includes('/eviction')) throw new KubernetesError(429, '', 'budget', line);
    };
    assert.deepEqual(await evicted(), []);
    assert.match(world.log, /until they are recreated: .*dns-here/);
  });
});
