import assert from 'node:assert/strict';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { z } from 'zod';
import type { Project } from '../../../../driver/engine/project/project';
import { StackNote } from '../../../../driver/engine/state/stackNote';
import { type Pause, pauseNote, readPause } from '../../../../driver/rollout/guards/pause';
import { emptyProject } from '../../features/backup/sample';

describe('the notes of two projects in one backend, whose stacks have the same name', () => {
  const root = emptyProject();
  let [one, other] = [root, root];
  const pause: Pause = { by: 'ada', at: '2026-11-22T02:30:00.000Z' };
  const note = (project: Project): StackNote<string[]> => new StackNote(project, 'failed', z.array(z.string()));
  const oldFile = (name: string): string => join(root.directory, `.pulumi/prox-ops/home/${name}.json`);

  function projectNamed(name: string): Project {
    const directory = join(root.directory, name);
    mkdirSync(directory);
    writeFileSync(join(directory, 'Pulumi.yaml'), `name: ${name}\nbackend: { url: "file://.." }\n`);
    return { ...root, directory };
  }

  function writeAsEarlierRelease(name: string, value: unknown): void {
    mkdirSync(join(oldFile(name), '..'), { recursive: true });
    writeFileSync(oldFile(name), JSON.stringify(value));
  }

  beforeEach(() => ([one, other] = [projectNamed('one'), projectNamed('other')]));

  it('are separate', async () => {
    await note(one).write(['v1.13.0']);
    assert.deepEqual([await note(one).read(), await note(other).read()], [['v1.13.0'], undefined]);
  });

  it('are those of an earlier release, until a project writes its own', async () => {
    writeAsEarlierRelease('failed', ['v1.12.0']);
    assert.deepEqual(await note(one).read(), ['v1.12.0']);
    await note(one).write([]);
    assert.deepEqual([await note(one).read(), await note(other).read()], [[], ['v1.12.0']]);
  });

  it('keep one project paused when the other one ends its pause', async () => {
    await pauseNote(one).write({ pause });
    assert.equal(await readPause(other), undefined);
    await pauseNote(other).write({});
    assert.deepEqual(await readPause(one), pause);
  });

  it('end the pause of an earlier release only for the project that clears it', async () => {
    writeAsEarlierRelease('pause', { pause });
    assert.deepEqual(await readPause(one), pause);
    await pauseNote(one).write({});
    assert.deepEqual([await readPause(one), await readPause(other)], [undefined, pause]);
    assert.deepEqual(JSON.parse(readFileSync(oldFile('pause'), 'utf8')), { pause });
  });
});
