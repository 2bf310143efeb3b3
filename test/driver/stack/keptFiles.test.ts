import assert from 'node:assert/strict';
import { mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { runEnvironment } from '@prox-ops/operations/runtime/contract/runContext';
import { readPatchFile } from '../../../config/reading/patchFiles';
import { projectContents } from '../../../driver/features/backup/projectFiles';
import { programDigest } from '../../../driver/plan/planDigest';
import { basisOf, type Session } from '../../../driver/rollout/common/run';
import { refuseOtherProgram } from '../../../driver/rollout/guards/otherProgram';
import { readStackFile, setNodeSlot } from '../../../driver/stack/stackFile';
import { withValue } from '../../../driver/stack/yamlEdit';
import { encrypted, useSops } from '../../support/sops';
import { REPOSITORY } from '../../support/stack-files';
import { savedVariables } from '../../support/variables';
import { emptyProject } from '../features/backup/sample';

const SMALL = readFileSync(join(REPOSITORY, 'test/fixtures/valid/small.yaml'), 'utf8');
const STACK = withValue(SMALL, ['config', 'prox-ops:talos', 'patches', 'cluster'], ['patches/a.yaml']);
const EDITED = withValue(STACK, ['config', 'prox-ops:rollout', 'watchTime'], 77);
const patch = (value: number) => `machine: { sysctls: { vm.swappiness: '${value}' } }\n`;

describe('the files of a run', () => {
  const project = emptyProject();
  const at = (file: string) => join(project.directory, file);
  const read = () => readStackFile(project.stackFile, { runsSops: true });
  let restore: () => void;

  beforeEach(() => {
    for (const folder of ['patches', '.kept']) mkdirSync(at(folder));
    writeFileSync(at('Pulumi.yaml'), 'name: prox-ops\n');
    writeFileSync(at('patches/a.yaml'), patch(1));
    writeFileSync(project.stackFile, STACK);
    restore = savedVariables();
    Object.assign(process.env, runEnvironment({ instead: { keptFiles: at('.kept') } }));
  });
  afterEach(() => restore());
  useSops();

  it('stay as they were when the stack file and a patch are edited', async () => {
    const planned = await read();
    writeFileSync(project.stackFile, EDITED);
    writeFileSync(at('patches/a.yaml'), patch(22));
    assert.deepEqual(await read(), planned);
    restore();
    assert.equal((await read()).rollout.watchTime, 77);
  });

  it('stay, also for its backup, when another branch has none of them', async () => {
    const planned = await read();
    for (const path of [project.stackFile, at('patches')]) rmSync(path, { recursive: true });
    assert.deepEqual(await read(), planned);
    const archived = projectContents(project, planned).files.map(({ content }) => content.toString());
    assert.deepEqual(archived.slice(0, 2), [STACK, patch(1)]);
  });

  it('are the same for a program that reaches the project through a link', async () => {
    await read();
    symlinkSync(project.directory, at('link'));
    writeFileSync(at('patches/a.yaml'), patch(22));
    assert.equal(readPatchFile(at('link'), 'patches/a.yaml'), patch(1));
  });

  it('are also what sops decrypts', async () => {
    writeFileSync(at('patches/a.yaml'), encrypted(patch(90210457)));
    await readStackFile(project.stackFile);
    writeFileSync(at('patches/a.yaml'), encrypted(patch(22)));
    assert.match(JSON.stringify((await read()).talos.patches), /90210457/);
  });

  it("get the slot of a rollback, and so does the saved file, which keeps its owner's edit", async () => {
    const [node = ''] = Object.keys((await read()).nodes);
    const seen = () => read().then(({ nodes, rollout }) => [nodes[node]?.release, rollout.watchTime === 77]);
    writeFileSync(project.stackFile, EDITED);
    await setNodeSlot(project.stackFile, node, 'a');
    assert.deepEqual(await seen(), ['a', false]);
    restore();
    assert.deepEqual(await seen(), ['a', true]);
  });

  it('let a rollback continue while the saved file is half edited', async () => {
    const [node = ''] = Object.keys((await read()).nodes);
    writeFileSync(project.stackFile, 'config: [');
    await setNodeSlot(project.stackFile, node, 'a');
    assert.equal((await read()).nodes[node]?.release, 'a');
    assert.equal(readFileSync(project.stackFile, 'utf8'), 'config: [');
  });

  it('stop the run if a module of the program changes, but not if it is only saved again', () => {
    mkdirSync(at('apps'));
    writeFileSync(at('index.ts'), "import './apps/photos';");
    writeFileSync(at('apps/photos.ts'), '1;');
    const stack = { workspace: { workDir: project.directory } } as Session['stack'];
    const run = { stack, basis: basisOf({ planDigest: '', programDigest: programDigest(stack) }, [], 'checked') };
    writeFileSync(at('apps/photos.ts'), '1;');
    refuseOtherProgram(run, 'w2', 'roll');
    writeFileSync(at('apps/photos.ts'), '2;');
    assert.throws(() => refuseOtherProgram(run, 'w2', 'roll'), /stopped before w2, because the Pulumi program/);
  });
});
