import { delimiter, dirname } from 'node:path';
import { orUndefined } from '@prox-ops/operations/runtime/errors';
import { planCluster, targetOf } from '../../../config/plan';
import { talosAccess } from '../../engine/access/access';
import type { ReadableStack } from '../../engine/state/directRead';
import { expiredOn } from '../../engine/access/expiry';
import { decryptedOutputs } from '../../engine/access/stackSecrets';
import { provideTalosctl } from '../../engine/access/talosctl';
import { trustStackCertificate } from '../../engine/access/savedAccess';
import { locateProject, type Project, readableStack } from '../../engine/project/project';
import { type GivenFile, inTime, inTimeAfter, powerAccess, readGivenFile } from '../../features/power/access';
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
import type { CommonOptions } from './options';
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
  const opened = open(options);
  const { project } = opened;
  if (ownNode() !== undefined)
    throw new Blocked(
      `The cluster cannot be shut down from here, because this command runs on its node ${ownNode()}. Run it outside the cluster.`,
    );
  const { nodes } = planCluster(await stackConfig(readableStack(project), { runsSops: false }));
  const question =
    `${manualStartNotice(nodes.map(targetOf)) ?? ''} Shut down all nodes of ${project.stackName}?`.trim();
  if (!(await confirmed(question, 'yes', options.yes))) return ExitCode.interrupted;
  const asked = performance.now();
  return logged('shutdown', opened, options, (run) =>
    shutDownCluster(run, options.deadline - (performance.now() - asked) / 1000),
  );
}

/** `prox-ops start`: starts all nodes, and waits until the cluster is healthy. */
export function startCommand(options: PowerCommandOptions): Promise<ExitCode> {
  return logged('start', open(options), options, startCluster);
}

interface Opened {
  project: Project;
  given: GivenFile | undefined;
}

/** Needs neither the private folder nor a disk that can be written. @throws CommandError. */
function open({ cwd = process.cwd(), stack, talosconfig }: PowerCommandOptions): Opened {
  const given = talosconfig === undefined ? undefined : readGivenFile(talosconfig);
  const section = given?.section;
  const project = locateProject(cwd, stack ?? section?.stack, process.env);
  if (section && section.stack !== project.stackName)
    throw new Blocked(
      `${talosconfig} has the credentials of the stack ${section.stack}, and not of ${project.stackName}.`,
    );
  // This process trusts the certificate even if its file cannot be written. Only Pulumi's plugins need that.
  orUndefined(() => trustStackCertificate(project));
  // This user may have no talosctl, and no way to download one.
  if (section?.talosctl)
    process.env.PATH = [process.env.PATH, dirname(section.talosctl)].filter(Boolean).join(delimiter);
  return { project, given };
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
  { project, given }: Opened,
  options: PowerCommandOptions,
  act: (run: PowerRun) => Promise<ExitCode>,
): Promise<ExitCode> {
  const stack = readableStack(project);
  // In a power cut, the key of sops may be out of reach.
  const view = new StackView(stack);
  const config = await view.config({ runsSops: false });
  secrets.addEnvironment(process.env);
  const runId = newRunId();
  const log = new RunLog(project.directory, runId, secrets, 'optional');
  (options.json === true ? jsonView : plainView)(log, process.stdout);
  logOpened(log, command, stack.name, options);
  return withFinishedEvent(log, async () => {
    // Without talosctl, Proxmox can still stop and start the VMs.
    const tool =
      command === 'start'
        ? provideTalosctl().catch(messageOf)
        : inTime(provideTalosctl()).catch((error: unknown) =>
            log.progress(`Continuing without talosctl: ${messageOf(error)}`),
          );
    const credentials = powerAccess(stack, config, given, log.progress, command === 'start', validTalosconfig);
    const ofState = <T>(reading: Promise<T>): Promise<T> =>
      command === 'start' ? inTimeAfter(credentials, reading) : inTime(reading);
    const [access, state, whyNoTalosctl] = await Promise.all([
      credentials,
      options.talosconfig === undefined ? ofState(view.state()).catch(() => undefined) : undefined,
      tool,
      // With --talosconfig, the state has no say. One that is late has none either.
      options.talosconfig === undefined &&
        ofState(checkSituation(stack, command, options, log.progress)).catch((error: unknown) => {
          if (error instanceof Refused) throw error;
        }),
    ]);
    return act({
      stack,
      access,
      ...(whyNoTalosctl && { whyNoTalosctl }),
      built: state?.builtNodes(),
      file: given?.file,
      log,
      runId,
      holder: ownProcessLabel(),
    });
  }).finally(() => setTimeout(() => process.exit(), LAST_OUTPUT).unref());
}
