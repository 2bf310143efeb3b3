import assert from 'node:assert/strict';
import { BadDay } from '../../../simulation/histories/badDays/badDay';
import { flawsOfAdvice } from '../../../simulation/histories/badDays/unknownDay';
import { type UnknownFault, UNKNOWN_FAULTS } from '../../../simulation/histories/badDays/unknownFaults';

const NODES = { controlplane: 'c2', worker: 'w2', VIP: 'VIP' };

describe('a fault that the diagnosis has no cause for', () => {
  for (const [name, fault] of Object.entries<UnknownFault>(UNKNOWN_FAULTS))
    it(`is shown, and gets no harmful advice: ${name}`, async () => {
      const day = await BadDay.start();
      await day.inject(NODES[fault.of], fault.symptoms);
      assert.equal((await flawsOfAdvice(day.site, fault)).join('\n\n'), '');
    });
});
