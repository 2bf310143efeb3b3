import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import type { StateEntry } from '../../../../driver/engine/state/deployment';
import { selectResources } from '../../../../driver/features/destroy/tearDown';

function entry(urn: string, needs: Partial<StateEntry> = {}): StateEntry {
  return { urn, type: 'test', custom: true, ...needs };
}

describe('resources that a teardown deletes or keeps', () => {
  const state = [
    entry('stack'),
    entry('cluster', { parent: 'stack' }),
    entry('provider', { parent: 'cluster' }),
    entry('secrets', { parent: 'cluster', provider: 'provider::id' }),
    entry('identity', { parent: 'cluster' }),
    entry('vm', { parent: 'cluster', dependencies: ['identity'] }),
    entry('gate', { parent: 'cluster', propertyDependencies: { vm: ['vm'] } }),
  ];

  it('keeps the parents and the provider of a kept resource, and deletes all others', () => {
    const { deleted, kept } = selectResources(state, ({ urn }) =>
      urn === 'secrets' ? 'the Talos secrets' : undefined,
    );
    assert.deepEqual(deleted, ['identity', 'vm', 'gate']);
    assert.deepEqual(kept, [{ urn: 'secrets', why: 'the Talos secrets' }]);
  });

  it('keeps the dependencies of a kept VM, but not its dependents', () => {
    const { deleted } = selectResources(state, ({ urn }) => (['secrets', 'vm'].includes(urn) ? 'kept' : undefined));
    assert.deepEqual(deleted, ['gate']);
  });

  it('never deletes a resource that a kept one needs, in any state', async () => {
    const states = fc.integer({ min: 1, max: 12 }).chain((count) => {
      const needs = Array.from({ length: count }, (_, index) =>
        fc.record({
          dependencies: fc.subarray(Array.from({ length: index }, (_, other) => `r${other}`)),
          parent: index === 0 ? fc.constant('') : fc.integer({ min: 0, max: index - 1 }).map((other) => `r${other}`),
          kept: fc.boolean(),
        }),
      );
      return fc.tuple(...needs);
    });
    await fc.assert(
      fc.property(states, (needs) => {
        const resources = needs.map(({ dependencies, parent }, index) => entry(`r${index}`, { dependencies, parent }));
        const kept = new Set(needs.flatMap(({ kept }, index) => (kept ? [`r${index}`] : [])));
        const { deleted } = selectResources(resources, ({ urn }) => (kept.has(urn) ? 'kept' : undefined));
        for (const resource of resources.filter(({ urn }) => !deleted.includes(urn)))
          for (const urn of [resource.parent, ...(resource.dependencies ?? [])])
            assert.equal(urn !== undefined && deleted.includes(urn), false);
        assert.ok(deleted.every((urn) => !kept.has(urn)));
      }),
    );
  });
});
