import { homedir } from 'node:os';
import { join } from 'node:path';
import type { ClusterAccess } from '@prox-ops/operations/runtime/contract/contract';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { stringify } from 'yaml';
import { toolErrorLine } from '@prox-ops/operations/runtime/processes/toolError';
import { readSavedText } from '../../../config/reading/textFile';
import { isMapping, mapping } from '../../../config/reading/values';
import { firstValues } from '../../../config/reading/yamlDocuments';
import { linstorAccess } from '../../../config/addOns/linstorAccess';
import { hasProxmox } from '../../../config/nodes/metal';
import { planCluster } from '../../../config/plan';
import type { StackConfig } from '../../../config/schema';
import { proxmoxToken, talosAccess } from '../../engine/access/access';
import type { ReadableStack } from '../../engine/state/directRead';
import { Blocked, CommandError, messageOf } from '../../run/exit';
import { keepOutOfGit } from '../../run/outOfGit';
import { secrets } from '../../run/secretFilter';
import { answerWithin } from '../../run/answerWithin';

/** Milliseconds. A bucket may be behind a switch that has no power, or in the cluster itself. */
const STATE_ANSWERS = 10_000;
/** Further milliseconds for `start`, if only the state has a credential. After a power cut, everything is slow. */
const LATE_STATE = 120_000;

/**
 * The credentials for `shutdown` and `start`. The state is only the first place to look. What is not found is empty.
 * @param file `--talosconfig`: then the state is not read.
 * @param mayWait false while a battery runs down. @throws CommandError if there are none at all.
 */
export async function powerAccess(
  stack: ReadableStack,
  config: StackConfig,
  file: string | undefined,
  report: (message: string) => void,
  mayWait = false,
  ofState = talosAccess,
): Promise<ClusterAccess> {
  const given = file === undefined ? undefined : readTalosconfig(file, config.cluster.name, false);
  const [talosconfig, token] = await Promise.all([
    given ?? findPowerTalosconfig(ofState(stack), config.cluster.name, report, mayWait),
    hasProxmox(config) ? findToken(proxmoxToken(stack), report, mayWait) : '',
  ]);
  if (talosconfig === '' && token === '')
    throw new Blocked(
      'No node can be reached, because there is neither a talosconfig nor a Proxmox token. Pass --talosconfig FILE.',
    );
  return {
    clusterName: config.cluster.name,
    // A control plane creates one.
    kubeconfig: '',
    talosconfig,
    controlPlanes: planCluster(config).controlPlanes.map(({ address }) => address),
    proxmoxEndpoint: config.proxmox.endpoint,
    proxmoxToken: token,
    ...(config.linstor && { linstor: linstorAccess(config.linstor) }),
  };
}

export async function findToken(
  ofStack: Promise<string>,
  report: (message: string) => void,
  mayWait: boolean,
): Promise<string> {
  try {
    return await inTime(ofStack);
  } catch (error) {
    const token = process.env.PROXMOX_VE_API_TOKEN || (mayWait ? await lateAnswer(ofStack) : '');
    if (token === '') report(`Continuing without Proxmox: ${messageOf(error)}`);
    return token;
  }
}

function lateAnswer(reading: Promise<string>): Promise<string> {
  return answerWithin(reading, LATE_STATE).catch(() => '');
}

/** Of the user's own file, only the context of this cluster counts: another cluster may have its addresses by now. */
export async function findPowerTalosconfig(
  ofState: Promise<string>,
  cluster: string,
  report: (message: string) => void,
  mayWait: boolean,
): Promise<string> {
  const file = process.env.TALOSCONFIG || join(homedir(), '.talos', 'config');
  try {
    return await inTime(ofState);
  } catch (error) {
    report(`Trying ${file}, because the state was not read: ${toolErrorLine(messageOf(error))}`);
  }
  try {
    return readTalosconfig(file, cluster, true);
  } catch (error) {
    const late = mayWait ? await lateAnswer(ofState) : '';
    report(late === '' ? `Continuing without Talos: ${messageOf(error)}` : 'The state has answered after all.');
    return late;
  }
}

/** Selects the context of the cluster. @param required false if the current context may be used instead. */
export function readTalosconfig(file: string, cluster: string, required: boolean): string {
  const wrong = (problem: string): CommandError =>
    new CommandError(`${file} ${problem}. To save the talosconfig of this cluster: ${proxOps('talosconfig FILE')}`);
  let values: unknown;
  try {
    values = firstValues(readSavedText(file, 'a talosconfig'));
  } catch (error) {
    throw wrong(`is not a talosconfig: ${messageOf(error).replace(/\.$/, '')}`);
  }
  const { contexts } = mapping(values);
  if (!isMapping(contexts)) throw wrong('is not a talosconfig');
  const text = stringify({ ...mapping(values), ...(cluster in contexts && { context: cluster }) }, { lineWidth: 0 });
  secrets.addDocument(text);
  keepOutOfGit(file);
  if (required && !(cluster in contexts)) throw wrong(`has no context named ${cluster}`);
  return text;
}

/** @throws Error if it takes longer than a power cut allows. */
export function inTime<T>(reading: Promise<T>): Promise<T> {
  return answerWithin(reading, STATE_ANSWERS);
}

/** Like `inTime`, but the time begins when `credentials` have arrived: a state that was late for them is late for this, too. */
export function inTimeAfter<T>(credentials: Promise<unknown>, reading: Promise<T>): Promise<T> {
  return Promise.race([reading, credentials.then(() => inTime(reading))]);
}
