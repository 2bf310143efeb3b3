import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { readStackFile, setNodeSlot, setRelease } from '../../../driver/stack/stackFile';
import { undoRelease } from '../../../driver/stack/undoRelease';
import { REPOSITORY } from '../../support/stack-files';
import { emptyProject } from '../features/backup/sample';

const OLD = { talos: 'v1.12.4', kubernetes: 'v1.34.1' };
const NEW = { ...OLD, talos: 'v1.12.99' };

describe('taking a release back', () => {
  const project = emptyProject();
  let file: string;

  beforeEach(async () => {
    file = project.stackFile;
    writeFileSync(file, readFileSync(join(REPOSITORY, 'test/simulation/stack.yaml')));
    await setRelease(file, NEW);
  });

  async function assertUndone(): Promise<void> {
    assert.deepEqual(await undoRelease(file, { c1: OLD, w1: OLD }), { kept: OLD, dropped: NEW });
    assert.deepEqual((await readStackFile(file)).releases, { active: 'a', a: OLD });
  }

  async function assertRefused(running: Record<string, typeof OLD>, message: RegExp): Promise<void> {
    const before = readFileSync(file, 'utf8');
    await assert.rejects(undoRelease(file, running), { exitCode: 2, message });
    assert.equal(readFileSync(file, 'utf8'), before);
  }

  it('deletes its slot, so that no run downloads its images', assertUndone);

  it('also works after the earlier release was set again', async () => {
    await setRelease(file, OLD);
    await assertUndone();
  });

  it('lets a node that was rolled back follow the active release again', async () => {
    await setNodeSlot(file, 'w1', 'a');
    await assertUndone();
    assert.equal((await readStackFile(file)).nodes['w1']?.release, undefined);
  });

  it('names the rollback of a node that already runs it', () =>
    assertRefused({ c1: NEW, w1: OLD }, / c1\..*npx prox-ops rollback c1$/));

  it('keeps the way back after a finished rollout', () =>
    assertRefused({ c1: NEW, w1: NEW }, /on all nodes\..*npx prox-ops release v1\.12\.4 --kubernetes v1\.34\.1 &&/));

  it('writes the release of the nodes again if a second release has overwritten it', async () => {
    await setRelease(file, { talos: 'v1.12.5' });
    await assertRefused({ c1: OLD, w1: { ...OLD, talos: 'v1.11.9' } }, /c1 and w1 .*from Git/);
    assert.deepEqual((await undoRelease(file, { c1: OLD })).kept, OLD);
    const { releases } = await readStackFile(file);
    assert.deepEqual(releases, { active: 'a', a: OLD });
  });

  it('is refused if the stack file has only one release', async () => {
    await assertUndone();
    await assertRefused({ c1: OLD }, /has only one/);
  });
});
