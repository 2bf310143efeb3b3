import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { saveSnapshot, type SavedSnapshot } from '../../../operations/src/etcd/saveSnapshot';
import { temporaryFolder } from '../../tools/fakes';
import { addressOf, World } from '../support/world';

const CONTROL_PLANES = ['c1', 'c2', 'c3'].map((name) => ({ name, address: addressOf(name) }));

describe('saving an etcd snapshot', () => {
  let world: World;
  const folder = temporaryFolder();
  let path: string;

  beforeEach(() => {
    world = new World();
    path = join(folder.path, 'kept', 'etcd.db');
  });

  function save(controlPlanes = CONTROL_PLANES): Promise<SavedSnapshot> {
    return saveSnapshot(world.inputs('c1').access, controlPlanes, path, () => Promise.resolve(world));
  }

  it('writes a private file, and returns its hash and the members', async () => {
    const saved = await save();
    assert.equal(statSync(path).mode & 0o777, 0o600);
    assert.equal(statSync(join(folder.path, 'kept')).mode & 0o777, 0o700);
    assert.equal(saved.sha256, createHash('sha256').update(readFileSync(path)).digest('hex'));
    assert.deepEqual(saved.members.map(({ hostname }) => hostname).sort(), ['c1', 'c2', 'c3']);
    assert.deepEqual(readdirSync(join(folder.path, 'kept')), ['etcd.db']);
    assert.deepEqual(world.talos.writes, []);
  });

  it('never overwrites a file', async () => {
    await save();
    const before = statSync(path).mtimeMs;
    await assert.rejects(save(), /etcd\.db exists already/);
    assert.equal(statSync(path).mtimeMs, before);
  });

  it('leaves no file if the checksum is wrong', async () => {
    world.talos.snapshot[100] = 1;
    await assert.rejects(save(), /wrong checksum/);
    assert.deepEqual(readdirSync(join(folder.path, 'kept')), []);
  });

  it('fails if a member is unhealthy, missing or unknown', async () => {
    world.addDeadMember('c9', '192.0.2.9');
    await assert.rejects(save(), /c9 \(ff\) is not a control plane/);
    world.simulated.machines.etcd.remove('ff');
    world.machine('c2').reachable = false;
    await assert.rejects(save(), /etcd member c2 is not healthy/);
    world.machine('c2').reachable = true;
    world.machine('c3').loseMember();
    await assert.rejects(save(), /c3 has no member/);
    assert.equal(existsSync(path), false);
  });
});
