import { execFileSync, spawn } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { parse } from 'yaml';
import type { GitHub } from './github';
import type { Context, Expressions, Job, Step, Workflow } from './workflows';

export interface Trigger {
  name: string;
  /** The payload, without the repository. */
  event?: object;
  inputs?: object;
  ref?: string;
}

export interface JobResult {
  result: 'success' | 'failure' | 'skipped';
  outputs: Record<string, string>;
  /** What its steps printed. */
  log: string;
}

interface Setup {
  /** Gets the workspaces and artifacts. */
  folder: string;
  /** The repository on GitHub: a bare one with the branch main. */
  origin: string;
  github: GitHub;
  evaluate: Expressions;
  /** The variables of the runners' machine. */
  machine: NodeJS.ProcessEnv;
  /** By environment. */
  secrets: Record<string, Record<string, string>>;
}

/**
 * Runs a workflow of a repository as GitHub does: each job in an empty workspace, with GitHub's evaluation of conditions and
 * variables. Of the actions, checkouts and artifacts are emulated, and Node is the one that runs the test.
 */
export class ActionsRunner {
  /** Of the latest workflow, with a folder for each. */
  artifacts = '';
  /** The node_modules of the first `npm ci`. Later ones get hard links to it. */
  private installed: string | undefined;

  constructor(private readonly setup: Setup) {}

  async run(name: string, { name: event_name, event, inputs, ref = 'refs/heads/main' }: Trigger) {
    const { origin, github, evaluate, folder } = this.setup;
    const workflow = parse(git(origin, 'show', `main:.github/workflows/${name}.yaml`)) as Workflow;
    if (!(event_name in workflow.on)) throw new Error(`${name} does not run for ${event_name}`);
    this.artifacts = mkdtempSync(join(folder, 'artifacts-'));
    const { repository, token, isPrivate } = github;
    const shared = { event_name, ref, repository, token, event: { ...event, repository: { private: isPrivate } } };
    const results: Record<string, JobResult> = {};
    for (const [id, job] of Object.entries(workflow.jobs)) {
      const needs = Object.fromEntries([job.needs ?? []].flat().map((other) => [other, results[other]]));
      const failed = Object.values(needs).some((other) => other?.result !== 'success');
      const context = { github: { ...shared, job: id }, inputs, needs };
      results[id] = evaluate.condition(job.if, context, { failed })
        ? await this.job(workflow, job, context)
        : { result: 'skipped', outputs: {}, log: '' };
    }
    return results;
  }

  private async job(workflow: Workflow, job: Job, given: Context): Promise<JobResult> {
    const { evaluate, folder, secrets } = this.setup;
    const workspace = join(mkdtempSync(join(folder, 'job-')), 'workspace');
    mkdirSync(workspace);
    const steps: Record<string, object> = {};
    const github = { ...(given.github as object), workspace };
    const context = { ...given, github, steps, secrets: secrets[job.environment ?? ''] };
    let [failed, log] = [false, ''];
    for (const step of job.steps) {
      let done = { outcome: 'skipped', outputs: {}, log: '' };
      if (evaluate.condition(step.if, context, { failed }))
        done = step.run
          ? await this.shell(workflow, step, context, workspace)
          : { outcome: 'success', outputs: this.action(step, context, workspace), log: '' };
      if (step.id !== undefined) steps[step.id] = done;
      failed ||= done.outcome === 'failure';
      log += done.log;
    }
    return { result: failed ? 'failure' : 'success', outputs: this.values(job.outputs, context), log };
  }

  private async shell(workflow: Workflow, step: Step, context: Context, workspace: string) {
    const { run = '', 'working-directory': own } = step;
    const cwd = join(workspace, own ?? workflow.defaults?.run['working-directory'] ?? '.');
    const isInstall = /^npm ci/m.test(run);
    if (isInstall && this.installed !== undefined) {
      execFileSync('cp', ['-al', this.installed, cwd]);
      return { outcome: 'success', outputs: {}, log: '' };
    }
    const [outputs, event] = [join(workspace, '../outputs'), join(workspace, '../event.json')];
    const github = context.github as { event: object; ref: string };
    writeFileSync(outputs, '');
    writeFileSync(event, JSON.stringify(github.event));
    const env = {
      // With the lab's Pulumi on PATH, install scripts of the providers would download their plugins.
      ...(isInstall ? process.env : this.setup.machine),
      ...this.setup.github.environment(),
      GITHUB_TOKEN: undefined,
      CI: 'true',
      GITHUB_ACTIONS: 'true',
      GITHUB_ACTOR: 'octocat',
      GITHUB_REF: github.ref,
      GITHUB_WORKSPACE: workspace,
      GITHUB_EVENT_PATH: event,
      GITHUB_OUTPUT: outputs,
      GITHUB_STEP_SUMMARY: join(workspace, '../summary.md'),
      ...this.values({ ...workflow.env, ...step.env }, context),
    };
    const { code, output } = await bash(run, cwd, env);
    if (isInstall && code === 0) this.installed = join(cwd, 'node_modules');
    const log = `$ ${run}\n${output}`;
    return { outcome: code === 0 ? 'success' : 'failure', outputs: outputsIn(readFileSync(outputs, 'utf8')), log };
  }

  /** @returns its outputs. */
  private action({ uses = '', with: given }: Step, context: Context, workspace: string): object {
    const { name = '', path = '.', ref = 'refs/heads/main' } = this.values(given, context);
    const [place, artifact] = [join(workspace, path), join(this.artifacts, name)];
    switch (uses.split('@')[0]) {
      case 'actions/setup-node':
        return {};
      case 'actions/checkout':
        checkOut(this.setup.origin, place, { ...given, ref });
        return {};
      case 'actions/upload-artifact':
        if (!existsSync(place)) return {};
        rmSync(artifact, { recursive: true, force: true });
        cpSync(place, statSync(place).isFile() ? join(artifact, basename(place)) : artifact, { recursive: true });
        return { 'artifact-id': '1' };
      case 'actions/download-artifact':
        mkdirSync(dirname(place), { recursive: true });
        cpSync(artifact, place, { recursive: true });
        return {};
      default:
        throw new Error(`expected an action that this runner knows, found ${uses}`);
    }
  }

  private values(templates: object | undefined, context: Context): Record<string, string> {
    const entries = Object.entries(templates ?? {});
    return Object.fromEntries(entries.map(([key, text]) => [key, this.setup.evaluate.text(String(text), context)]));
  }
}

/** As actions/checkout: one commit and no tags, unless `fetch-depth` is 0. Without credentials, the remote does not answer. */
export function checkOut(origin: string, place: string, given: Record<string, unknown>): void {
  const { ref = 'refs/heads/main', 'fetch-depth': depth = 1, 'persist-credentials': mayPush = true } = given;
  mkdirSync(place, { recursive: true });
  git(place, 'init', '--quiet');
  git(place, 'remote', 'add', 'origin', `file://${origin}`);
  if (depth === 0) git(place, 'fetch', '--quiet', '--tags', 'origin');
  git(
    place,
    'fetch',
    '--quiet',
    '--no-tags',
    ...(depth === 0 ? [] : [`--depth=${Number(depth)}`]),
    'origin',
    String(ref),
  );
  const branch = /^refs\/heads\/(.+)/.exec(String(ref))?.[1];
  git(place, 'checkout', '--quiet', ...(branch ? ['-B', branch] : ['--detach']), 'FETCH_HEAD');
  if (mayPush === false) git(place, 'remote', 'set-url', 'origin', 'file:///without-credentials');
}

export function git(cwd: string, ...args: string[]): string {
  const who = ['-c', 'user.name=test', '-c', 'user.email=test@example.net'];
  return execFileSync('git', [...who, ...args], { cwd, encoding: 'utf8', stdio: 'pipe' }).trim();
}

/** Must not block: this process also serves the lab and the emulated GitHub. */
function bash(script: string, cwd: string, env: NodeJS.ProcessEnv): Promise<{ code: number | null; output: string }> {
  return new Promise((resolve, reject) => {
    const args = ['--noprofile', '--norc', '-eo', 'pipefail', '-c', script];
    const child = spawn('bash', args, { cwd, env, stdio: ['ignore', 'pipe', 'pipe'] });
    let output = '';
    for (const stream of [child.stdout, child.stderr])
      stream.setEncoding('utf8').on('data', (text: string) => (output += text));
    child.on('error', reject);
    child.on('close', (code) => resolve({ code, output }));
  });
}

/** Reads `name=value`, and `name<<DELIMITER`, lines, the delimiter. */
function outputsIn(text: string): Record<string, string> {
  const found = text.matchAll(/^([\w-]+)(?:<<(\S+)\n([^]*?)\n\2|=(.*))$/gm);
  return Object.fromEntries([...found].map(([, name = '', , long, short = '']) => [name, long ?? short]));
}
