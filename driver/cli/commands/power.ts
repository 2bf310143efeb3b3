import { planCluster, targetOf } from '../../../config/plan';
import { talosAccess } from '../../engine/access/access';
import type { ReadableStack } from '../../engine/state/directRead';
import { expiredOn } from '../../engine/access/expiry';
import { decryptedOutputs } from '../../engine/access/stackSecrets';
import { provideTalosctl } from '../../engine/access/talosctl';
import { readableStack } from '../../engine/project/project';
import { inTime, inTimeAfter, powerAccess } from '../../features/power/access';
import { shutDownCluster, startCluster, manualStartNotice, type PowerRun } from '../../features/power/cluster';
import { validCredentials } from '../../features/secrets/renewal';
import { ownNode } from '../../rollout/guards/ownNode';
import { ownProcessLabel, newRunId } from '../../run/actor';
import { Blocked, ExitCode, messageOf } from '../../run/exit';
import { RunLog } from '../../run/runLog';
import { logOpened, withFinishedEvent } from '../../run/session';
import { secrets } from '../../run/secretFilter';
import { jsonView, plainView } from '../../show/live';
import { stackConfig } from '../../stack/stackFile';
import { confirmed } from '../ask';
import { checkSituation, Refused } from '../situation/check';
import { projectFrom, type CommonOptions } from './options';
import { StackView } from '../../engine/view';

export interface PowerCommandOptions extends CommonOptions {
  talosconfig?: string;
  reason?: string;
  yes?: boolean;
}

/** Milliseconds for the output to be written, before a request for the state that still hangs is given up. */
const LAST_OUTPUT = 2_000;

/** `prox-ops shutdown`: stops all nodes in order. */
export async function shutdownCommand(options: PowerCommandOptions & { deadline: number }): Promise<ExitCode> {
  const project = projectFrom(options);
  if (ownNode() !== undefined)
    throw new Blocked(
      `The cluster cannot be shut down from here, because this command runs on its node ${ownNode()}. Run it outside the cluster.`,
    );
  const { nodes } = planCluster(await stackConfig(readableStack(project), { runsSops: false }));
  const question =
    `${manualStartNotice(nodes.map(targetOf)) ?? ''} Shut down all nodes of ${project.stackName}?`.trim();
  if (!(await confirmed(question, 'yes', options.yes))) return ExitCode.interrupted;
  const asked = performance.now();
  return logged('shutdown', options, (run) =>
    shutDownCluster(run, options.deadline - (performance.now() - asked) / 1000),
  );
}

/** `prox-ops start`: starts all nodes, and waits until the cluster is healthy. */
export function startCommand(options: PowerCommandOptions): Promise<ExitCode> {
  return logged('start', options, startCluster);
}

/** A cluster that was off for months may have outlived its certificates, and only a running one can renew them. */
async function validTalosconfig(stack: ReadableStack): Promise<string> {
  const own = await talosAccess(stack);
  if (expiredOn(await decryptedOutputs(stack)) === undefined) return own;
  await provideTalosctl();
  return String(await validCredentials(stack, 'talosconfig'));
}

/** Not `inSession`, which reads the state, renews certificates and waits for notifications. */
async function logged(
  command: string,
  options: PowerCommandOptions,
  act: (run: PowerRun) => Promise<ExitCode>,
): Promise<ExitCode> {
  const project = projectFrom(options);
  const stack = readableStack(project);
  // In a power cut, the key of sops may be out of reach.
  const view = new StackView(stack);
  const config = await view.config({ runsSops: false });
  secrets.addEnvironment(process.env);
  const runId = newRunId();
  const log = new RunLog(project.directory, runId);
  (options.json === true ? jsonView : plainView)(log, process.stdout);
  logOpened(log, command, stack.name, options);
  return withFinishedEvent(log, async () => {
    // Without talosctl, Proxmox can still stop the VMs.
    const tool =
      command === 'start'
        ? provideTalosctl()
        : inTime(provideTalosctl()).catch((error: unknown) =>
            log.progress(`Continuing without talosctl: ${messageOf(error)}`),
          );
    const credentials = powerAccess(
      stack,
      config,
      options.talosconfig,
      log.progress,
      command === 'start',
      validTalosconfig,
    );
    const ofState = <T>(reading: Promise<T>): Promise<T> =>
      command === 'start' ? inTimeAfter(credentials, reading) : inTime(reading);
    const [access, state] = await Promise.all([
      credentials,
      options.talosconfig === undefined ? ofState(view.state()).catch(() => undefined) : undefined,
      tool,
      // With --talosconfig, the state has no say. One that is late has none either.
      options.talosconfig === undefined &&
        ofState(checkSituation(stack, command, options, log.progress)).catch((error: unknown) => {
          if (error instanceof Refused) throw error;
        }),
    ]);
    return act({ stack, access, built: state?.builtNodes(), log, runId, holder: ownProcessLabel() });
  }).finally(() => setTimeout(() => process.exit(), LAST_OUTPUT).unref());
}
