import assert from 'node:assert/strict';
import { checkDirectUpdate, refuseNewNode } from '../../../operations/src/guards/directUpdate';
import { identityProvider } from '../../../operations/src/lifecycle/providers';
import { leave } from '../../../operations/src/lifecycle/steps';
import { UpdateMemory } from '../../../operations/src/lifecycle/updateMemory';
import type { NextMachine } from '../../../operations/src/runtime/contract/contract';
import { openStep } from '../../../operations/src/step/step';
import { configurationDigest } from '../../../operations/src/talosForm/digest';
import { nextMachine as describedMachine } from '../support/nextMachine';
import { CONTROL_PLANES, RELEASE, World } from '../support/world';

const configuration = (sysctls: object, kubelet = RELEASE.kubernetes) =>
  JSON.stringify({ machine: { sysctls, kubelet: { image: `ghcr.io/siderolabs/kubelet:${kubelet}` } } });
const APPLIED = configuration({ a: '1' });
const next = (more: Partial<NextMachine> = {}) => describedMachine({ configuration: APPLIED, ...more });

describe('a direct pulumi up', () => {
  let world: World;

  beforeEach(() => {
    world = new World();
    has(APPLIED);
    for (const nodeName of CONTROL_PLANES) {
      world.inputs(nodeName);
      const { spec } = world.kubernetes.at(`/api/v1/namespaces/kube-system/pods/kube-apiserver-${nodeName}`);
      spec.containers = [{ ...spec.containers?.[0], image: `registry.k8s.io/kube-apiserver:${RELEASE.kubernetes}` }];
    }
  });

  function has(active: string, stored = active): void {
    world.talos.machineConfiguration = (_address, which) => Promise.resolve(which === 'stored' ? stored : active);
  }

  function firstStep(name: string, nextMachine: NextMachine): Promise<void> {
    const { ctx, deps } = world.run('direct');
    const next = { node: world.inputs(name).node, machine: nextMachine, appliedDigest: configurationDigest(APPLIED) };
    return world.clock.run(leave('turn', world.inputs(name), { ...ctx, change: { action: 'replace', next } }, deps));
  }

  async function update(nextMachine: NextMachine): Promise<void> {
    const { ctx, deps } = world.run('direct');
    await world.clock.run(
      checkDirectUpdate(await openStep('apply', world.inputs('w1'), ctx, deps), APPLIED, nextMachine),
    );
  }

  for (const [change, run] of [
    ['replacement', (machine: NextMachine) => firstStep('w1', machine)],
    ['new configuration', update],
  ] as const) {
    it(`refuses a ${change} that loses a setting of talosctl, also a staged one, until it is named`, async () => {
      const manual = configuration({ a: '1', b: '2' });
      for (const active of [manual, APPLIED]) {
        has(active, manual);
        await assert.rejects(run(next()), /would lose .*: machine\.sysctls\.b\./);
      }
      world.set({ acceptMissing: ['w1:machine.sysctls.b'] });
      await run(next());
    });

    it(`allows a ${change} without a setting that the stack file has dropped`, () =>
      run(next({ configuration: configuration({}) })));
  }

  it('refuses to undo an upgrade that was made with talosctl', async () => {
    world.kubernetes.at('/api/v1/nodes/w1').status.nodeInfo.osImage = 'Talos (v1.13.10)';
    await assert.rejects(firstStep('w1', next()), /would lose .*: talos\./);
    has(configuration({ a: '1' }, 'v1.36.9'));
    await assert.rejects(update(next()), /would lose .*: kubernetes\./);
  });

  it('refuses what Talos and Kubernetes do not support, and takes a named downgrade', async () => {
    const to = (release: object) => next({ release: { ...RELEASE, ...release } });
    await assert.rejects(firstStep('w1', to({ talos: 'v1.15.0' })), /one minor release at a time/);
    await assert.rejects(firstStep('w1', to({ kubernetes: 'v1.37.0' })), /must not be newer/);
    const older = to({ kubernetes: 'v1.35.2' });
    await assert.rejects(firstStep('c1', older), /cannot go back from Kubernetes v1\.36\.3/);
    const inputs = world.inputs('c1', { name: 'c4' });
    const open = () => world.run('direct').deps.connect!(inputs.access, world.clock);
    await assert.rejects(refuseNewNode(inputs, older, open), /c4 cannot go back/);
    await refuseNewNode(inputs, older, () => Promise.reject(new Error('not built yet')));
    world.set({ acceptMissing: ['kubernetes:v1.36-to-v1.35'] });
    await firstStep('c1', older);
  });

  it('hands the next machine to the steps, and not to the state', async () => {
    const memory = new UpdateMemory();
    const inputs = { ...world.inputs('w1'), macs: [], nextMachine: next() };
    const checked = await identityProvider(memory).check(inputs, inputs);
    assert.equal('nextMachine' in checked.inputs, false);
    assert.deepEqual(memory.nextMachines.get('w1'), next());
  });
});
