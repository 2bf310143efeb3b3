import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { appendFileSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { readCiFacts, readPublicFacts } from '../../../driver/features/automation/ci/init/facts';
import { wasPublic, writeFiles } from '../../../driver/features/automation/ci/init/files';
import { instructions } from '../../../driver/features/automation/ci/init/instructions';
import { PUBLIC_WORKFLOW } from '../../../driver/features/automation/ci/init/publicWorkflow';
import { withValue } from '../../../driver/stack/yamlEdit';
import { ensureTools } from '../../../tools/index';
import { AUTOMATION } from '../../components/support/automation';
import { ActionsRunner, git } from '../../support/actionsRunner';
import { AWS, ciProject } from '../../support/ciProject';
import { GitHub } from '../../support/github';
import { REPOSITORY } from '../../support/stack-files';
import { expressions } from '../../support/workflows';

describe('ci init for a public repository', () => {
  let project: ReturnType<typeof ciProject>;
  let folder: string;
  const environment = { ...process.env };
  const init = async (overwrite = false) => writeFiles(await readPublicFacts(project), overwrite);
  const workflows = () => readdirSync(join(project.root, '.github/workflows'));

  beforeEach(() => {
    delete process.env.PULUMI_BACKEND_URL;
    project = ciProject('file://state', 'cluster');
    folder = mkdtempSync(join(tmpdir(), 'prox-ops-public-'));
  });

  afterEach(() => {
    Object.assign(process.env, environment);
    if (environment.PULUMI_BACKEND_URL === undefined) delete process.env.PULUMI_BACKEND_URL;
    for (const path of [project.root, folder]) rmSync(path, { recursive: true });
  });

  it("writes one valid workflow for GitHub's runners, without a secret, also for a local state", async () => {
    await init();
    const text = readFileSync(join(project.root, PUBLIC_WORKFLOW), 'utf8');
    assert.deepEqual(workflows(), ['prox-ops-pull-request.yaml']);
    assert.deepEqual(new Set(text.match(/runs-on: .*/g)), new Set(['runs-on: ubuntu-24.04']));
    assert.doesNotMatch(text, /secrets\.|vars\.|environment:|pull_request_target|PULUMI_BACKEND_URL/);
    const { actionlint } = await ensureTools(['actionlint']);
    const { status, stdout } = spawnSync(actionlint, [], { cwd: project.root, encoding: 'utf8' });
    assert.equal(status, 0, stdout);
    const next = instructions(await readPublicFacts(project), project).join('\n');
    assert.match(next, /a timer .*\n.*Argo/);
    assert.doesNotMatch(next, /gh secret/);
  });

  it('removes the workflows of a private repository, but an edited one only with --overwrite', async () => {
    process.env.PULUMI_BACKEND_URL = AWS;
    const facts = await readCiFacts(project);
    writeFiles(facts, false);
    appendFileSync(join(project.root, '.github/workflows/prox-ops-plan.yaml'), '# mine\n');
    await assert.rejects(init(), /prox-ops-plan\.yaml was edited/);
    assert.deepEqual([workflows().length, wasPublic(facts)], [3, false]);
    await init(true);
    assert.deepEqual([workflows().length, wasPublic(facts)], [1, true]);
    assert.equal(writeFiles(facts, false)[PUBLIC_WORKFLOW], 'removed');
  });

  it('refuses a stack file that attaches runners to this repository', async () => {
    const text = readFileSync(project.stackFile, 'utf8');
    const serve = (configUrl: string) => {
      const automation = { runners: { ...AUTOMATION.runners, configUrl } };
      writeFileSync(project.stackFile, withValue(text, ['config', 'prox-ops:automation'], automation));
    };
    serve('https://github.example/Example/cluster/');
    await assert.rejects(init(), { exitCode: 2, message: /automation\.runners/ });
    serve('https://github.example/example/private');
    await init();
  });

  it('moves the release of an own branch, and fails for a fork that overwrites the running one', async function () {
    this.timeout(300_000);
    await init();
    const { root, stackFile } = project;
    const origin = join(folder, 'origin');
    git(root, 'add', '--all');
    git(root, 'commit', '--message', 'First');
    const base = git(root, 'rev-parse', 'HEAD');
    git(root, 'checkout', '-b', 'talos');
    writeFileSync(stackFile, readFileSync(stackFile, 'utf8').replace('talos: v1.13.9', 'talos: v1.13.10'));
    git(root, 'commit', '--all', '--message', 'Talos');
    const sha = git(root, 'rev-parse', 'HEAD');
    git(root, 'checkout', 'main');
    git(folder, 'clone', '--bare', root, origin);
    // This npm installs the checkout.
    const bin = join(folder, 'bin');
    mkdirSync(bin);
    const link = `mkdir -p node_modules/.bin && ln -s '${REPOSITORY}/driver/bin/prox-ops.js' node_modules/.bin/prox-ops`;
    writeFileSync(join(bin, 'npm'), `#!/bin/sh\n[ "$1" = ci ] || exit 0\n${link}\n`, { mode: 0o755 });
    process.env.PATH = `${bin}:${process.env.PATH}`;
    const github = await GitHub.start();
    github.isPrivate = false;
    const evaluate = await expressions();
    const runner = new ActionsRunner({ folder, origin, github, evaluate, machine: process.env, secrets: {} });
    const from = (full_name: string) => {
      const pull_request = { base: { sha: base }, head: { sha, ref: 'talos', repo: { full_name } } };
      return runner.run('prox-ops-pull-request', { name: 'pull_request', event: { pull_request } });
    };
    try {
      const fork = await from('someone/cluster');
      assert.deepEqual([fork.release?.result, fork.check?.result], ['skipped', 'failure']);
      assert.match(fork.check?.log ?? '', /^::error::.*prox-ops release$/m);
      const own = await from(github.repository);
      assert.equal(own.check?.result, 'success', `${own.release?.log}${own.check?.log}`);
      assert.match(own.check.log, /no problem/);
      assert.match(git(origin, 'show', 'talos:cluster/Pulumi.home.yaml'), /active: b/);
    } finally {
      await github.close();
    }
  });
});
