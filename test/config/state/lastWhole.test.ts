import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import { gzipSync, zstdCompressSync } from 'node:zlib';
import { guardDirectUpdate } from '../../../config/run/state/directUpdate';
import { StateFolder } from '../../../config/run/state/folder';
import { lastWholeOf, watchState } from '../../../config/run/state/lastWhole';
import { repairStateFolder } from '../../../config/run/state/repair';
import { restoredEnvironment, temporaryFolder } from '../../tools/fakes';

const stateOf = (stateVersion: number): string =>
  JSON.stringify({
    version: 3,
    checkpoint: { latest: { resources: [{ type: 'prox-ops:cluster:Cluster', outputs: { stateVersion } }] } },
  });

describe('a state in a folder', function () {
  this.timeout(60_000);
  const root = temporaryFolder();
  restoredEnvironment();
  let folder: StateFolder;
  let state: string;
  let writes = 0;

  /** Like the CLI. Each file is newer than the one before. */
  function save(file: string, content: string | Buffer): void {
    fs.mkdirSync(dirname(file), { recursive: true });
    fs.writeFileSync(`${file}.new`, content);
    fs.utimesSync(`${file}.new`, ++writes, writes);
    fs.renameSync(`${file}.new`, file);
  }
  const text = (file: string): string => fs.readFileSync(file, 'utf8');

  beforeEach(() => {
    folder = new StateFolder(root.path, 'demo', 'home');
    state = folder.names[0]!;
  });

  for (const [ending, pack] of [
    ['', (content: string) => Buffer.from(content)],
    ['.gz', gzipSync],
    ['.zst', zstdCompressSync],
  ] as const)
    it(`is whole after an engine has cut home.json${ending} and its backup`, () => {
      const whole = pack(stateOf(1));
      save(state + ending, whole);
      {
        using _watch = watchState(folder);
        for (const file of [`${ending}.bak`, ending]) save(state + file, whole.subarray(0, 40));
      }
      assert.deepEqual(fs.readFileSync(state + ending), whole);
    });

  it('is whole after it was emptied in place, and the damaged file is kept', () => {
    save(state, stateOf(1));
    watchState(folder)[Symbol.dispose]();
    fs.truncateSync(state);
    assert.ok(repairStateFolder(folder).join().includes(state));
    assert.deepEqual([text(state), text(join(folder.recovery, 'damaged-state.json'))], [stateOf(1), '']);
    assert.deepEqual(repairStateFolder(folder), []);
  });

  it('comes from the newest whole copy, whichever program has written it', () => {
    save(lastWholeOf(folder), stateOf(1));
    save(join(folder.history, 'home-1.checkpoint.json'), stateOf(2));
    save(join(folder.history, 'home-2.checkpoint.json'), '{"version":');
    save(`${state}.bak`, Buffer.alloc(100));
    save(state, '');
    repairStateFolder(folder);
    assert.equal(text(state), stateOf(2));
  });

  it('stays as it is without a whole copy, and is not brought back after it was removed', () => {
    save(state, '{');
    repairStateFolder(folder);
    assert.equal(text(state), '{');
    save(lastWholeOf(folder), stateOf(1));
    fs.rmSync(state);
    repairStateFolder(folder);
    assert.equal(fs.existsSync(state), false);
  });

  it("loses the CLI's files that a crash has emptied, and keeps a whole lock", () => {
    const [empty, whole] = [join(folder.locks, 'a.json'), join(folder.locks, 'b.json')];
    for (const file of [empty, folder.layout, `${folder.layout}.attrs`, `${state}.attrs`]) save(file, '');
    save(whole, '{"pid":7}');
    assert.ok(repairStateFolder(folder).join().includes(empty));
    assert.deepEqual(fs.readdirSync(folder.locks), ['b.json']);
    assert.deepEqual(fs.readdirSync(folder.states), []);
    assert.deepEqual([text(folder.layout), fs.existsSync(`${folder.layout}.attrs`)], ['version: 1\n', false]);
  });

  it('stops a direct update only if a newer release has written it', () => {
    process.env.PULUMI_BACKEND_URL = `file://${root.path}`;
    const running = { directory: root.path, organization: 'organization', project: 'demo', stack: 'home' };
    save(state, stateOf(3));
    assert.equal(guardDirectUpdate(running), undefined);
    save(state, stateOf(1000));
    assert.match(guardDirectUpdate(running) ?? '', /from a newer release of prox-ops: it has format 1000/);
  });
});
