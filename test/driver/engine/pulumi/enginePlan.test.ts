import assert from 'node:assert/strict';
import { inputsAfter, parsePlan } from '../../../../driver/engine/pulumi/enginePlan';
import { entryFor } from '../../../../driver/engine/state/deployment';

describe('a saved plan', () => {
  it("gets the provider's code from the preview, but no secret that the preview hides", () => {
    const urn =
      'urn:pulumi:home::prox-ops::prox-ops:node:TalosNode$pulumi-nodejs:dynamic/prox-ops:NodeDrain::work-1-drain';
    const digest = { steps: [{ urn, op: 'create', newState: { inputs: { __provider: 'code', access: '[secret]' } } }] };
    const plan = { resourcePlans: { [urn]: { goal: { custom: true, inputDiff: { adds: { vm: '1' } } } } } };
    const [planned] = parsePlan(JSON.stringify(digest), JSON.stringify(plan));
    assert.deepEqual(inputsAfter({}, planned!.inputDiff), { __provider: 'code', vm: '1' });
  });

  it('gives a state entry replaceOnChanges, without which a new VM would get no machine configuration', () => {
    const urn =
      'urn:pulumi:home::prox-ops::prox-ops:node:TalosNode$talos:machine/configurationApply:ConfigurationApply::work-1-config';
    const digest = { steps: [{ urn, op: 'create', newState: { replaceOnChanges: ['node'] } }] };
    const plan = { resourcePlans: { [urn]: { goal: { custom: true } } } };
    const [planned] = parsePlan(JSON.stringify(digest), JSON.stringify(plan));
    assert.deepEqual(entryFor(planned!, {})['replaceOnChanges'], ['node']);
  });
});
