import assert from 'node:assert/strict';
import { UpdateMemory } from '@prox-ops/operations/lifecycle/updateMemory';
import { hasImageOf } from '../../../config/nodes/images';
import { planCluster, targetOf } from '../../../config/plan';
import { validate } from '../../../config/validate';
import { compareImage, readImage } from '../../../driver/plan/machines/image';
import type { PlannedNode } from '../../../driver/plan/rollPlan';
import { previousDiskFindings } from '../../../driver/plan/rules/previousRelease';
import type { PlanOptions } from '../../../config/planner/planner';
import { whyOf } from '../../../driver/show/reasons';
import { BIOS, changesOf, differing, PLAIN } from '../../support/planner';
import { ownInstaller, ownRelease, smallStack } from '../../support/small-stack';

describe('a rollout with own images', () => {
  const stack = (b: object) => validate(smallStack({ releases: { active: 'b', a: ownRelease('1'), b } }));
  const config = stack(ownRelease('2'));
  const node: PlannedNode = {
    ...{ name: 'c1', role: 'worker', vmId: 101, action: 'replace', known: true, urns: [], ...PLAIN },
    ...{ from: 'v1.12.4', to: 'v1.12.4', differences: [{ kind: 'installer' }] },
  };
  const decided = (change: Partial<PlannedNode>, options: PlanOptions = {}, from = config) =>
    changesOf([differing({ ...node, ...change })], from, options)[0];

  it('installs a new digest and a minor release in place if there is only an installer, and says why', () => {
    const change = decided({})!;
    assert.deepEqual(
      [change.action, whyOf(change)],
      ['upgrade', ['another installer', 'in place, because releases.b.images.standard has only an installer']],
    );
    assert.equal(decided({ to: 'v1.13.0' })?.action, 'upgrade');
    assert.equal(decided({}, {}, stack(ownRelease('2', { hasDisk: true })))?.action, 'replace');
  });

  it('refuses whatever needs a disk image', () => {
    const refusal = /c1 cannot get a new VM, because .* Add releases\.b\.images\.standard\.disk\./;
    assert.throws(() => decided({ action: 'add', from: undefined }), refusal);
    assert.throws(() => decided({}, { strategy: 'replace' }), refusal);
    assert.throws(() => decided({ differences: [{ kind: 'requested' }] }), refusal);
    assert.throws(() => decided({ differences: [BIOS] }), /revert what needs one: bios changed/);
    assert.equal(decided({ action: 'remove' })?.action, 'remove');
  });

  it('stops a plain update before the node is drained', () => {
    const target = targetOf(planCluster(config).first);
    const memory = new UpdateMemory();
    memory.successors.set(target.name, { node: target, noNewVm: 'c1 cannot get a new VM.' });
    assert.throws(() => memory.changeFor(target), /c1 cannot get a new VM/);
    memory.successors.set(target.name, { node: target });
    assert.doesNotThrow(() => memory.changeFor(target));
  });

  it('finds the slot of a rollback by its installer, and warns if that has no disk image', () => {
    assert.ok(hasImageOf(config, 'a', 'c1', ownInstaller('1')));
    assert.ok(!hasImageOf(config, 'a', 'c1', ownInstaller('3')) && !hasImageOf(config, 'a', 'c1', 'abc'));
    const [warning] = previousDiskFindings(stack(ownRelease('2', { hasDisk: true })), [node]);
    assert.match(warning?.message ?? '', /cannot be rolled back, because releases\.a\.images\.standard has only/);
  });

  it('does not let the image of the factory take a private extension or Secure Boot away', async () => {
    const layers = [
      { name: 'frr', author: 'A user' },
      { name: 'qemu-guest-agent', author: 'Another one' },
    ];
    const specs = (_: string, kind: string) =>
      Promise.resolve(kind === 'securitystates' ? [{ secureBoot: true }] : layers.map((metadata) => ({ metadata })));
    const live = await readImage({ specs }, '');
    assert.deepEqual(live.extensions, ['frr', 'siderolabs/qemu-guest-agent']);
    const lost = (from: typeof config, slot: 'a' | 'b') =>
      compareImage(from, { slot, variant: 'standard' }, live, false).map(({ setting }) => setting);
    assert.deepEqual(lost(validate(smallStack()), 'a'), ['extensions', 'secureBoot']);
    assert.deepEqual(lost(config, 'b'), ['secureBoot']);
  });
});
