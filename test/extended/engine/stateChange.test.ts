import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, renameSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { LocalWorkspace, PulumiCommand, Stack } from '@pulumi/pulumi/automation';
import { changeState } from '../../../driver/engine/state/stateChange';
import { createLabProject, LAB_STACK } from '../../../lab/inventory/project';
import { ensureTools } from '../../../tools/index';
import { testNetwork } from '../../support/network';
import { assertBothChangesKept } from '../../support/state-race';
import { REPOSITORY } from '../../support/stack-files';

/** With the real Pulumi CLI, but without a cluster. */
describe("an edit of the stack's state", () => {
  let root: string;
  let stack: Stack;

  before(async () => {
    root = mkdtempSync(join(tmpdir(), 'prox-ops-state-'));
    const { pulumi } = await ensureTools(['pulumi']);
    const workDir = join(root, 'project');
    createLabProject({ directory: workDir, repository: REPOSITORY, network: testNetwork(29) });
    for (const name of ['bin', 'state']) mkdirSync(join(root, name));
    symlinkSync(pulumi, join(root, 'bin/pulumi'));
    const envVars = {
      PATH: [join(root, 'bin'), process.env['PATH']].join(delimiter),
      PULUMI_HOME: join(root, 'home'),
      PULUMI_BACKEND_URL: `file://${join(root, 'state')}`,
      PULUMI_CONFIG_PASSPHRASE: 'test',
      PULUMI_SKIP_UPDATE_CHECK: 'true',
    };
    const pulumiCommand = await PulumiCommand.get({ root, skipVersionCheck: true });
    stack = await Stack.create(LAB_STACK, await LocalWorkspace.create({ workDir, envVars, pulumiCommand }));
  });

  after(() => {
    rmSync(root, { recursive: true, force: true });
  });

  it('holds the lock from the read to the write, so that no change of another run is lost', async () => {
    await assertBothChangesKept(stack, 'prox-ops');
  });

  it("is made on the CLI's export", async () => {
    const exported = await stack.exportStack();
    const watched = Object.assign(Object.create(stack) as Stack, { exportStack: async () => exported });
    let edited: unknown;
    await changeState(watched, { report: () => undefined }, (state) => void (edited = state));
    assert.equal(edited, exported);
  });

  it('is refused in a backend whose layout has the locks in another place', async () => {
    const folder = join(root, 'state/.pulumi');
    rmSync(join(folder, 'meta.yaml'));
    renameSync(join(folder, 'stacks/prox-ops/lab.json'), join(folder, 'stacks/lab.json'));
    const changing = changeState(stack, { report: () => undefined }, () => assert.fail('the state was read'));
    await assert.rejects(
      changing,
      /\.pulumi\/meta\.yaml does not have version 1.*Next: eval .* env.* && pulumi state upgrade/,
    );
  });
});
