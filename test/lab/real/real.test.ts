import assert from 'node:assert/strict';
import { checkHost } from '../../../lab/real/host';
import { keptServing, Tally } from '../../../lab/real/tally';

describe('the host of real machines', () => {
  const host = {
    platform: 'linux/x64',
    kernel: '6.12.3-amd64',
    uid: 0,
    memory: 2 ** 34,
    cgroup: '/sys/fs/cgroup',
    hasFile: () => true,
    hasProgram: () => true,
  };

  it('is accepted if it has everything', () => assert.doesNotThrow(() => checkHost(host)));

  it('gets one message with everything that it lacks', () => {
    assert.throws(
      () => checkHost({ ...host, uid: 1000, kernel: '6.1.0-9', hasProgram: (name) => name !== 'ip' }),
      /lacks:\n {2}- Linux 6.6 or later, found 6.1.0-9\n {2}- root, .*user 1000\n {2}- ip on PATH \(iproute2\)\n.*leave out --machines real/,
    );
  });
});

describe('the requests to a cluster of real machines', () => {
  function afterSilence(unanswered: number) {
    const tally = new Tally();
    for (let round = 0; round < 2; round++) {
      for (let count = 0; count <= unanswered; count++) tally.askingVip();
      for (const target of ['vip', 'service', 'dns'] as const) tally.add({ target });
    }
    return tally;
  }

  it('allow the API to be away for 2 s at a time, and no longer', () => {
    assert.deepEqual(
      [0, 8, 9].map((count) => afterSilence(count).requests.vipAway),
      [0, 2000, 2250],
    );
    assert.deepEqual(
      [8, 9].map((count) => keptServing(afterSilence(count).requests)),
      [true, false],
    );
  });

  for (const target of ['service', 'dns'] as const)
    it(`allow no failed request to ${target}`, () => {
      const tally = afterSilence(0);
      tally.add({ target, error: 'refused' });
      assert.equal(keptServing(tally.requests), false);
    });

  it('prove nothing if the clients have sent none', () => {
    const tally = new Tally();
    tally.add({ target: 'vip' });
    assert.equal(keptServing(tally.requests), false);
  });
});
