import assert from 'node:assert/strict';
import { currentUrn, withCurrentTypes } from '../../../operations/src/migrations/state';

const urn = (type: string, name: string) =>
  `urn:pulumi:prod::prox-ops::prox-ops:node:TalosNode$pulumi-nodejs:dynamic/prox-ops:${type}::${name}`;
const entry = (type: string, name: string, dependencies: string[] = []) => ({
  urn: urn(type, name),
  type: `pulumi-nodejs:dynamic/prox-ops:${type}`,
  dependencies,
});

describe('the types in a state of format 1', () => {
  it('gives each lifecycle resource its current type', () => {
    assert.equal(currentUrn(urn('HealthGate', 'w1-gate')), urn('NodeReady', 'w1-gate'));
    assert.equal(currentUrn(urn('RolloutTurn', 'w1-turn')), urn('HealthGate', 'w1-turn'));
    for (const current of [urn('HealthGate', 'w1-turn'), urn('NodeReady', 'w1-gate'), urn('NodeDrain', 'w1-drain')])
      assert.equal(currentUrn(current), current);
  });

  it('renames resources, their dependencies and pending operations in a state', () => {
    const old = {
      deployment: {
        resources: [entry('HealthGate', 'w1-gate'), entry('RolloutTurn', 'w1-turn', [urn('HealthGate', 'w1-gate')])],
        pending_operations: [{ resource: entry('RolloutTurn', 'w2-turn') }],
      },
    };
    const renamed = withCurrentTypes(old);
    assert.deepEqual(renamed.deployment, {
      resources: [entry('NodeReady', 'w1-gate'), entry('HealthGate', 'w1-turn', [urn('NodeReady', 'w1-gate')])],
      pending_operations: [{ resource: entry('HealthGate', 'w2-turn') }],
    });
    assert.equal(withCurrentTypes(renamed), renamed);
  });
});
