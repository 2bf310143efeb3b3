import { homedir } from 'node:os';
import { join } from 'node:path';
import type { ClusterAccess } from '@prox-ops/operations/runtime/contract/contract';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { ProxmoxError } from '@prox-ops/operations/clients/proxmox/request';
import { omit } from 'es-toolkit/object/omit';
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
import { clusterPorts } from '../../engine/access/ports';
import { POWER_KEY, type PowerSection, powerSectionIn, savingPowerFile } from './powerFile';

/** Milliseconds. A bucket may be behind a switch that has no power, or in the cluster itself. */
const STATE_ANSWERS = 10_000;
/** Further milliseconds for `start`, if only the state has a credential. After a power cut, everything is slow. */
const LATE_STATE = 120_000;
/** Milliseconds. Proxmox delays the refusal of a token by three seconds. */
const TOKEN_CHECK = 5_000;

/**
 * The credentials for `shutdown` and `start`. The state is only the first place to look. What is not found is empty.
 * @param given the file of `--talosconfig`: then the state is not read.
 * @param mayWait false while a battery runs down. @throws CommandError if there are none at all.
 */
export async function powerAccess(
  stack: ReadableStack,
  config: StackConfig,
  given: GivenFile | undefined,
  report: (message: string) => void,
  mayWait = false,
  ofState = talosAccess,
): Promise<ClusterAccess> {
  const { name } = config.cluster;
  const tokenOfStack = (): Promise<string> => findToken(proxmoxToken(stack), report, mayWait);
  const [talosconfig, token] = await Promise.all([
    given ? withContext(given, name, false) : findPowerTalosconfig(ofState(stack), name, report, mayWait),
    hasProxmox(config) ? savedToken(stack, config, given, report).then((saved) => saved ?? tokenOfStack()) : '',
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

/** Undefined if the file has none, or one that was deleted since. The owner's own shell may have its successor. */
async function savedToken(
  stack: ReadableStack,
  { proxmox: { endpoint } }: StackConfig,
  given: GivenFile | undefined,
  report: (message: string) => void,
): Promise<string | undefined> {
  const token = given?.section?.proxmoxToken;
  if (!token) return undefined;
  const isRefused = await answerWithin(clusterPorts(stack).proxmox(endpoint, token).get('/version'), TOKEN_CHECK).then(
    () => false,
    (error: unknown) => error instanceof ProxmoxError && error.status === 401,
  );
  if (!isRefused) return token;
  report(`Proxmox refuses the token in ${given.file} (HTTP 401). To renew it: ${savingPowerFile(given.file)}`);
  return undefined;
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
  return withContext(readGivenFile(file), cluster, required);
}

export interface GivenFile {
  file: string;
  /** Without the section of prox-ops. */
  talosconfig: Record<string, unknown>;
  section: PowerSection | undefined;
}

/** Reads it once, because it may be a pipe. @throws CommandError if it is no talosconfig. */
export function readGivenFile(file: string): GivenFile {
  let values: unknown;
  try {
    values = firstValues(readSavedText(file, 'a talosconfig'));
  } catch (error) {
    throw wrongFile(file, `is not a talosconfig: ${messageOf(error).replace(/\.$/, '')}`);
  }
  if (!isMapping(mapping(values)['contexts'])) throw wrongFile(file, 'is not a talosconfig');
  const section = powerSectionIn(values);
  // prox-ops has done that for a file that it wrote, and Git may refuse to answer another user.
  if (!section) keepOutOfGit(file);
  return { file, talosconfig: omit(mapping(values), [POWER_KEY]), section };
}

function withContext({ file, talosconfig }: GivenFile, cluster: string, required: boolean): string {
  const hasContext = cluster in mapping(talosconfig['contexts']);
  const text = stringify({ ...talosconfig, ...(hasContext && { context: cluster }) }, { lineWidth: 0 });
  secrets.addDocument(text);
  if (required && !hasContext) throw wrongFile(file, `has no context named ${cluster}`);
  return text;
}

function wrongFile(file: string, problem: string): CommandError {
  return new CommandError(
    `${file} ${problem}. To save the talosconfig of this cluster: ${proxOps('talosconfig FILE')}`,
  );
}

/** @throws Error if it takes longer than a power cut allows. */
export function inTime<T>(reading: Promise<T>): Promise<T> {
  return answerWithin(reading, STATE_ANSWERS);
}

/** Like `inTime`, but the time begins when `credentials` have arrived: a state that was late for them is late for this, too. */
export function inTimeAfter<T>(credentials: Promise<unknown>, reading: Promise<T>): Promise<T> {
  return Promise.race([reading, credentials.then(() => inTime(reading))]);
}
