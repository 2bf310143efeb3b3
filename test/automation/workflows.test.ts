import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { parse } from 'yaml';
import { valueAt } from '../../config/reading/values';
import { generatedFiles } from '../../driver/features/automation/ci/init/files';
import { rollInputs } from '../../driver/cli/ci/rollInputs';
import { REPOSITORY } from '../support/stack-files';
import { type Context, expressions, type Expressions, type Job, type Workflow, workflows } from '../support/workflows';

const OURS = 'example/cluster';

const site = { root: '/', folder: '.', repository: OURS, branch: 'main', stack: 'home', runner: 'prox-ops' };
const bucket = { url: undefined, region: 'eu-central-1', endpoint: undefined };
const files = generatedFiles({ ...site, stackFile: 'Pulumi.home.yaml', bucket, hasStateCa: false });

/** The workflows of `ci init` for AWS. test/e2e/workflows.test.ts runs those for another server. */
const generated: Record<string, Workflow> = Object.fromEntries(
  Object.entries(files)
    .filter(([path]) => path.endsWith('.yaml'))
    .map(([path, text]) => [basename(path, '.yaml').replace('prox-ops-', ''), parse(text)]),
);

function jobsOf(all: Record<string, Workflow>): [where: string, job: Job][] {
  return Object.entries(all).flatMap(([file, { jobs }]) =>
    Object.entries(jobs).map(([name, job]): [string, Job] => [`${file} ${name}`, job]),
  );
}

const scripts = (job?: Job) => job?.steps.map(({ run }) => run).join('\n') ?? '';
const usesSecret = (job: Job) => JSON.stringify(job).includes('secrets.');

describe('the workflows of this repository', () => {
  it('use no secret, no environment and no self-hosted runner, so they are safe in a public repository', () => {
    for (const [where, job] of jobsOf(workflows()))
      assert.deepEqual([usesSecret(job), job.environment, job['runs-on']], [false, undefined, 'ubuntu-24.04'], where);
  });

  it('run the gate and all other tests with the commands of a contributor', () => {
    assert.match(scripts(workflows().ci?.jobs.gate), / bash \.ci\/run "\$PART"$/m);
    const parts = readFileSync(join(REPOSITORY, '.ci/run'), 'utf8').match(/(?<=^ {2}\[)\w+(?=\]=)/gm);
    assert.deepEqual(valueAt(workflows().ci?.jobs.gate, ['strategy', 'matrix', 'part']), parts);
    assert.match(scripts(workflows().nightly?.jobs.slow), / npm run test:slow$/m);
  });

  it('open an issue for each nightly job and each simulation that fails', () => {
    const { report, ...others } = workflows().nightly?.jobs ?? {};
    assert.deepEqual(report?.needs, Object.keys(others));
    for (const job of Object.keys(others)) assert.ok(JSON.stringify(report).includes(`needs.${job}.result`), job);
    const simulate = scripts(others.simulate);
    const written = simulate.match(/npm run simulate.*/g)?.map((line) => /--findings (\S+)/.exec(line)?.[1]);
    assert.deepEqual(simulate.match(/(?<=ci issues )\S+/g), written);
  });

  it('fetch the earlier releases, which those tests check out', () => {
    for (const job of [workflows().ci?.jobs.gate, workflows().nightly?.jobs.slow])
      assert.equal(job?.steps.find(({ uses }) => uses?.startsWith('actions/checkout@'))?.with?.['fetch-depth'], 0);
  });
});

describe('the workflows of `ci init`', () => {
  let evaluate: Expressions;
  const { roll, continue: second } = generated.rollout!.jobs as Record<'roll' | 'continue', Job>;

  before(async () => {
    evaluate = await expressions();
  });

  /** The jobs of all workflows that start, if each of them succeeds. */
  function started({
    isPrivate = true,
    ref = 'refs/heads/main',
    from = OURS,
    outputs = { 'changes-plan': 'true' } as object,
  }): string[] {
    const event = { repository: { private: isPrivate }, pull_request: { head: { repo: { full_name: from } } } };
    return Object.entries(generated).flatMap(([file, { jobs }]) => {
      const needs: Record<string, { result: string; outputs: object }> = {};
      return Object.entries(jobs).flatMap(([name, job]) => {
        const failed = [job.needs ?? []].flat().some((other) => needs[other]?.result !== 'success');
        const starts = evaluate.condition(job.if, { github: { ref, repository: OURS, event }, needs }, { failed });
        needs[name] = starts ? { result: 'success', outputs } : { result: 'skipped', outputs: {} };
        return starts ? [`${file} ${name}`] : [];
      });
    });
  }

  function variables(job: Job, context: Context): Record<string, string> {
    const { env = {} } = job.steps.find(({ id }) => id === 'roll') ?? {};
    return Object.fromEntries(Object.entries(env).map(([name, text]) => [name, evaluate.text(text, context)]));
  }

  it('start only the refusal in a public repository, nothing on another branch, and no plan for a fork', () => {
    const others = ['rollout roll', 'checks run', 'checks report'];
    assert.deepEqual(started({}), ['plan release', 'plan plan', ...others]);
    assert.deepEqual(started({ isPrivate: false }), ['plan public', 'rollout public', 'checks public']);
    assert.deepEqual(started({ ref: 'refs/heads/other' }), []);
    assert.deepEqual(started({ from: 'someone/cluster' }), others);
    assert.deepEqual(started({ outputs: { 'changes-plan': 'false' } }), ['plan release', ...others]);
  });

  it('take their own text and all code from the default branch', () => {
    for (const [name, { on }] of Object.entries(generated)) assert.ok(!('pull_request' in on), name);
    for (const [where, { steps }] of jobsOf(generated))
      for (const { uses = '', with: inputs = {}, run = '' } of steps) {
        const source = Object.fromEntries(Object.entries(inputs).filter(([key]) => key !== 'fetch-depth'));
        if (uses.startsWith('actions/checkout@') && inputs.path !== '.proposed')
          assert.deepEqual(source, { ref: 'refs/heads/main', 'persist-credentials': false }, where);
        assert.doesNotMatch(run, /\$\{\{/, `${where}: an expression in a script`);
      }
  });

  it('give a job with secrets an environment, check that first, and give it no write access', () => {
    const jobs = jobsOf(generated).filter(([, job]) => usesSecret(job));
    assert.equal(jobs.length, 4);
    for (const [where, { steps, environment, permissions = {} }] of jobs) {
      const guard = steps.findIndex(({ run }) => run?.endsWith(`ci guard ${environment}`));
      assert.ok(guard >= 0 && !JSON.stringify(steps.slice(0, guard + 1)).includes('secrets.'), where);
      const writes = Object.keys(permissions).filter((name) => permissions[name] === 'write');
      assert.deepEqual(writes, ['id-token'], where);
    }
  });

  it('log in to AWS only with a role, and use the keys otherwise', () => {
    const login = roll.steps.find(({ uses }) => uses?.startsWith('aws-actions/'));
    const logsIn = (STATE_ROLE: string) => evaluate.condition(login?.if, { vars: { STATE_ROLE } });
    assert.deepEqual([logsIn(''), logsIn('arn:aws:iam::1:role/state')], [false, true]);
    const secrets = { AWS_ACCESS_KEY_ID: 'key' };
    assert.equal(variables(roll, { secrets }).AWS_ACCESS_KEY_ID, 'key');
    assert.equal(variables(roll, { secrets, env: { AWS_ACCESS_KEY_ID: 'session' } }).AWS_ACCESS_KEY_ID, 'session');
  });

  it('end a rollout an hour before its job, and each job before its AWS session', () => {
    for (const job of [roll, second])
      assert.ok(rollInputs(variables(job, {})).timeLimit! + 3600 < job['timeout-minutes'] * 60);
    for (const [where, job] of jobsOf(generated))
      for (const { with: inputs = {} } of job.steps.filter(({ uses }) => uses?.startsWith('aws-actions/')))
        assert.ok(Number(inputs['role-duration-seconds']) > job['timeout-minutes'] * 60, where);
  });

  it('approve a major release and ignore the windows only in a run by hand', () => {
    const asked = (event_name: string, inputs?: object) => {
      const { unattended, approveMajor, strategy } = rollInputs(variables(roll, { github: { event_name }, inputs }));
      return [unattended, approveMajor, strategy];
    };
    for (const event of ['push', 'schedule']) assert.deepEqual(asked(event), [true, undefined, undefined]);
    const inputs = { 'approve-major': true, strategy: 'replace' };
    assert.deepEqual(asked('workflow_dispatch', inputs), [undefined, true, 'replace']);
  });

  it('continue in a second job after a handover, which cannot hand over again', () => {
    assert.ok(started({ outputs: { 'handed-over': 'true' } }).includes('rollout continue'));
    assert.deepEqual(
      [roll, second].map((job) => variables(job, {}).ROLL_CAN_HAND_OVER),
      ['true', 'false'],
    );
  });

  it('restore the node only if the rollout itself was cancelled', () => {
    const stopped = roll.steps.find(({ run }) => run?.endsWith('ci stopped'));
    const runs = (outcome: string, status: object) =>
      evaluate.condition(stopped?.if, { steps: { roll: { outcome } } }, status);
    assert.equal(runs('cancelled', { cancelled: true }), true);
    assert.equal(runs('skipped', { cancelled: true }), false);
    assert.equal(runs('failure', { failed: true }), false);
  });
});
