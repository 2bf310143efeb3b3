import { spawn, type SpawnOptions } from 'node:child_process';
import { identityFrom } from '../../clients/identity.js';
import { secretFile } from '../../clients/secretFile.js';
import { firstAnswer } from '../../clients/session.js';
import type { Environment } from '../../runtime/contract/runContext.js';
import { toolErrorLine } from '../../runtime/processes/toolError.js';
import { redactor } from '../../runtime/redact.js';
import { fail, pass, skipped, type CheckContext, type CheckResult } from '../../cluster/check.js';

/** Variables with the credentials of prox-ops. A command's output goes into logs and reports. */
const WITHHELD = /^(PULUMI_|PROXMOX_|PROX_OPS_|AWS_|ACTIONS_|(GITHUB|GH)_TOKEN$)/;
/** Characters of the output that are kept in memory. */
const KEPT = 65_536;

/** Passes if the command exits with 0. @param node the one that is changed, if any. */
export async function runCheckCommand(
  { access, session, settings }: CheckContext,
  command: string | string[],
  expected: string,
  { env, node = '' }: { env: Environment; node?: string },
): Promise<CheckResult> {
  if (isOfPullRequest(env)) return skipped('commands do not run in a job for a pull request');
  const kubeconfig =
    identityFrom(env) ??
    (access.kubeconfig || (await firstAnswer(access.controlPlanes, (address) => session.talos.kubeconfig(address))));
  const file = await secretFile('kubeconfig', kubeconfig);
  try {
    const inherited = Object.fromEntries(Object.entries(env).filter(([name]) => !WITHHELD.test(name)));
    const { failure, output } = await run(
      typeof command === 'string' ? ['sh', '-c', command] : command,
      { cwd: settings.checkDirectory, env: { ...inherited, KUBECONFIG: file.path, PROX_OPS_NODE: node } },
      settings.healthCheckTimeout,
    );
    if (failure === undefined) return pass(expected);
    const found = [failure, toolErrorLine(redactor({ ...access, kubeconfig })(output))].filter(Boolean).join(': ');
    return fail(expected, found, `Its command has failed (${found}).`);
  } finally {
    file.remove();
  }
}

/** As GitHub, Forgejo, Woodpecker and GitLab show it. The stack file or the script may then be of the pull request. */
function isOfPullRequest(env: Environment): boolean {
  // A child pipeline of GitLab has another source.
  if (env.CI_MERGE_REQUEST_IID) return true;
  return [env.GITHUB_EVENT_NAME, env.CI_PIPELINE_EVENT, env.CI_PIPELINE_SOURCE].some((event = '') =>
    /(pull|merge)_request|merge_group/.test(event),
  );
}

/** Runs it in a process group, so that nothing that it has started outlives it. */
function run(
  [program = '', ...args]: string[],
  options: Pick<SpawnOptions, 'cwd' | 'env'>,
  seconds: number,
): Promise<{ failure: string | undefined; output: string }> {
  return new Promise((resolve) => {
    const child = spawn(program, args, { ...options, detached: true, stdio: ['ignore', 'pipe', 'pipe'] });
    const streams = [child.stdout, child.stderr];
    let output = '';
    const kill = (): void => killGroup(child.pid);
    const end = (failure: string | undefined): void => {
      clearTimeout(timer);
      process.off('exit', kill);
      for (const stream of streams) stream.destroy();
      resolve({ failure, output });
    };
    const timer = setTimeout(() => {
      kill();
      end(`no result within ${seconds} s (rollout.healthCheckTimeout)`);
    }, seconds * 1000);
    process.once('exit', kill);
    for (const stream of streams)
      stream.setEncoding('utf8').on('data', (text: string) => (output = (output + text).slice(-KEPT)));
    child.on('error', ({ code }: NodeJS.ErrnoException) => end(`cannot start ${program} (${code})`));
    child.on('exit', kill);
    child.on('close', (code, signal) => end(code === 0 ? undefined : (signal ?? `exit code ${code}`)));
  });
}

function killGroup(pid: number | undefined): void {
  try {
    if (pid !== undefined) process.kill(-pid, 'SIGKILL');
  } catch {
    // All of its processes have ended.
  }
}
