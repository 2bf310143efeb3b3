import assert from 'node:assert/strict';
import type { NodeDifference } from '@prox-ops/operations/runtime/findings/difference';
import type { MachineDifference } from '../../../driver/plan/rollPlan';
import { FirstValues } from '../../../driver/cli/commands/planAtTerminal';

const SETTING = { of: 'configuration', setting: 'machine.sysctls.vm.swappiness' } as const;
const edit = (node: string): NodeDifference => ({ node, ...SETTING, hidesValues: true });
const value = (node: string, next = '10'): MachineDifference => ({ node, ...SETTING, live: '60', next });
const RELEASE = { node: 'w2', of: 'release', setting: 'talos', found: 'v1.12.4', wanted: 'v1.13.0' } as const;

describe('what a terminal shows before the plan', () => {
  let printed: string[];
  let first: FirstValues;

  beforeEach(() => {
    printed = [];
    first = new FirstValues((text) => printed.push(text));
  });

  it('has each edit once, with its values', () => {
    first.show([edit('w1'), edit('w2'), RELEASE], [value('w1'), value('w2')]);
    assert.deepEqual(printed.join('').trimEnd().split('\n'), [
      'These nodes differ from the stack file:',
      '  w2: Talos v1.12.4, wanted v1.13.0',
      '',
      'Machine configuration of w1, w2:',
      '  machine.sysctls.vm.swappiness: 60 -> 10',
    ]);
  });

  it('is not repeated by the plan, unless that has found another value or another node', () => {
    first.show([edit('w1'), edit('w2')], [value('w1'), value('w2')]);
    assert.deepEqual(first.end([value('w1'), value('w2', '20'), value('w3')]), [value('w2', '20'), value('w3')]);
  });

  it('is nothing without edits, because only the plan can say that nothing is to do', () => {
    first.show([], []);
    assert.deepEqual(printed, []);
  });

  it('is nothing if the plan was quicker', () => {
    assert.deepEqual(first.end([value('w1')]), [value('w1')]);
    first.show([edit('w1')], [value('w1')]);
    assert.deepEqual(printed, []);
  });
});
