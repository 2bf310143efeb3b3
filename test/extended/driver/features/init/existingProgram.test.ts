import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { appendFileSync, mkdirSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { programStep, scaffold } from '../../../../../driver/features/init/scaffold';
import { proposedLines, writePulumiTemplate } from '../../../../support/pulumiTemplate';
import { REPOSITORY } from '../../../../support/stack-files';
import { temporaryFolder } from '../../../../tools/fakes';

describe('the lines that init proposes for a program', () => {
  const folder = temporaryFolder();

  it('are none in a new project, and in a clone', () => {
    scaffold(folder.path);
    assert.deepEqual([folder.path, REPOSITORY].map(programStep), [undefined, undefined]);
  });

  it("complete Pulumi's template, and compile there", () => {
    writePulumiTemplate(folder.path);
    const lines = proposedLines(programStep(folder.path) ?? '');
    assert.equal(lines.length, 3);
    appendFileSync(join(folder.path, 'index.ts'), lines.join(''));
    assert.equal(programStep(folder.path), undefined);

    const [ours, theirs] = [join(REPOSITORY, 'node_modules'), join(folder.path, 'node_modules')];
    mkdirSync(theirs);
    symlinkSync(REPOSITORY, join(theirs, 'prox-ops'));
    for (const scope of ['@pulumi', '@types']) symlinkSync(join(ours, scope), join(theirs, scope));
    const tsc = [join(ours, 'typescript-native/bin/tsc'), '--noEmit', '--types', 'node'];
    const { status, stdout } = spawnSync(process.execPath, tsc, { cwd: folder.path, encoding: 'utf8' });
    assert.equal(status, 0, stdout);
  });
});
