import { readFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { ClusterAccess } from '@prox-ops/operations';
import { linstorAccess } from '../../config/linstorAccess';
import { planCluster } from '../../config/plan';
import type { StackConfig } from '../../config/schema';
import { proxmoxToken, talosAccess } from '../engine/access';
import type { ReadableStack } from '../engine/directRead';
import { Blocked, CommandError, messageOf } from '../run/exit';
import { secrets } from '../run/secretFilter';

/** Milliseconds. A bucket may be behind a switch that has no power, or in the cluster itself. */
const STATE_ANSWERS = 10_000;

/**
 * The credentials for `shutdown` and `start`. The state is only the first place to look. What is not found is empty.
 * @param file `--talosconfig`: then the state is not read. @throws CommandError if there are none at all.
 */
export async function powerAccess(
  stack: ReadableStack,
  config: StackConfig,
  file: string | undefined,
  report: (message: string) => void,
): Promise<ClusterAccess> {
  const given = file === undefined ? undefined : readTalosconfig(file);
  const [talosconfig, token] = await Promise.all([
    given ?? inTime(talosAccess(stack)).catch((error: unknown) => ownTalosconfig(error, report)),
    inTime(proxmoxToken(stack)).catch((error: unknown) => {
      const fromEnvironment = process.env.PROXMOX_VE_API_TOKEN ?? '';
      if (fromEnvironment === '') report(`continuing without Proxmox: ${messageOf(error)}`);
      return fromEnvironment;
    }),
  ]);
  if (talosconfig === '' && token === '')
    throw new Blocked(
      'Expected a talosconfig or a Proxmox token, found neither. Nothing was changed. Next: pass --talosconfig FILE',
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

/** If it is another cluster's, our machines refuse it. Its endpoints are not used. */
function ownTalosconfig(stateError: unknown, report: (message: string) => void): string {
  const file = process.env.TALOSCONFIG || join(homedir(), '.talos', 'config');
  report(`the state was not read (${messageOf(stateError).split('\n')[0]}): using ${file}`);
  try {
    return readTalosconfig(file);
  } catch (error) {
    report(`continuing without Talos: ${messageOf(error)}`);
    return '';
  }
}

function readTalosconfig(file: string): string {
  let found = 'another file';
  try {
    const text = readFileSync(file, 'utf8');
    if (/\bcontexts"?:/.test(text)) {
      secrets.addDocument(text);
      return text;
    }
  } catch (error) {
    found = messageOf(error);
  }
  throw new CommandError(`${file}: expected a talosconfig, found ${found}. To save one: prox-ops talosconfig FILE`);
}

async function inTime<T>(reading: Promise<T>): Promise<T> {
  const over = new AbortController();
  const late = sleep(STATE_ANSWERS, undefined, { signal: over.signal }).then(() => {
    throw new Error(`no answer within ${STATE_ANSWERS / 1000} s`);
  });
  try {
    return await Promise.race([reading, late]);
  } finally {
    over.abort();
  }
}
