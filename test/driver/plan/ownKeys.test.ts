import assert from 'node:assert/strict';
import { differenceOf } from '../../../driver/plan/machines/configuration';
import { settingChanges } from '@prox-ops/operations/talosForm/valueChanges';

describe('a setting that a node would lose', () => {
  const toKeep = (live: object, next: object): unknown[] =>
    settingChanges([{ machine: live }], [{ machine: next }]).map((change) => differenceOf('w1', change).toKeep);

  it('is kept with its key in the stack file if it has one, and not with a patch for one node', () => {
    const servers = (address: string) => ({ network: { nameservers: [address] }, time: { servers: [address] } });
    assert.deepEqual(toKeep(servers('10.0.0.53'), servers('10.0.0.1')), [
      'set cluster.nameservers: [ 10.0.0.53 ]',
      'set cluster.timeServers: [ 10.0.0.53 ]',
    ]);
  });
});
