import assert from 'node:assert/strict';
import { VipElection } from '../../../lab/talos/vip-election';

describe('lab/talos: the election for the VIP', () => {
  let election: VipElection;
  let expire: () => void;

  beforeEach(() => {
    election = new VipElection(
      (act) => void (expire = act),
      () => undefined,
    );
    for (const node of ['a', 'b', 'c']) election.campaign(node);
  });

  it('has no holder until the lease of one without etcd has run out', () => {
    election.abandon('a');
    assert.equal(election.holder, undefined);
    expire();
    assert.equal(election.holder, 'b');
  });

  it('puts a holder that resigns last', () => {
    election.resign('a');
    election.resign('b');
    assert.equal(election.holder, 'c');
  });

  it('does not wait for the old key of a holder that has booted again', () => {
    election.abandon('a');
    election.campaign('a');
    assert.equal(election.holder, 'b');
  });
});
