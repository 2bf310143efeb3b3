import assert from 'node:assert/strict';
import type { Difference } from '../../../config/planner/differences';
import { reasonsText } from '../../../driver/show/reasons';

describe('why an adopted node gets a new VM', () => {
  const property = (path: string) => ({ kind: 'vm', path }) as Difference;
  const why = (...more: Difference[]) => {
    const differences = [{ kind: 'adoption' }, ...['agent', 'cdrom', 'smbios'].map(property), ...more];
    return reasonsText({ name: 'w1', action: 'replace', differences } as never);
  };

  it('is the edit, and none of the properties that the VM had kept', () => {
    assert.equal(why({ kind: 'talos', from: 'v1.12.4', to: 'v1.13.0' }), 'Talos v1.12.4 -> v1.13.0');
    assert.equal(why(property('nodeName')), 'another host');
    assert.equal(why(), 'it is no longer as it was adopted');
  });
});
