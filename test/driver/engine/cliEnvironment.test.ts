import assert from 'node:assert/strict';
import { memorySettings } from '../../../driver/engine/cliEnvironment';
import { runPulumi } from '../../../driver/engine/pulumiCli';
import { script, temporaryFolder } from '../../tools/fakes';

describe('the environment of the Pulumi CLI', () => {
  const folder = temporaryFolder();
  beforeEach(() => script(folder.path, 'pulumi', 'printf %s "$PULUMI_SKIP_CHECKPOINTS"'));

  const skips = (...args: string[]) => runPulumi(args, folder.path, { PATH: folder.path });

  it('has no checkpoints in a preview', async () => assert.equal(await skips('preview', '--json'), 'true'));

  for (const command of ['up', 'destroy', 'refresh', 'import'])
    it(`keeps them in ${command}`, async () => assert.equal(await skips(command, '--message', 'preview'), ''));
});

describe('the memory settings of an engine', () => {
  it('are the defaults of Go and Node in a small cluster', () => assert.deepEqual(memorySettings(15, {}), {}));

  it('collect garbage earlier in a large one', () => {
    assert.deepEqual(memorySettings(200, {}), { GOGC: '50', NODE_OPTIONS: '--max-semi-space-size=8' });
  });

  it("keep the user's own, which come last", () => {
    const { GOGC, NODE_OPTIONS } = memorySettings(200, { GOGC: 'off', NODE_OPTIONS: '--max-semi-space-size=64' });
    assert.deepEqual([GOGC, NODE_OPTIONS], ['off', '--max-semi-space-size=8 --max-semi-space-size=64']);
  });
});
