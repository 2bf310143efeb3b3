import { type TalosCli, TalosError } from '../clients/talos.js';
import type { Clock } from '../runtime/contract/contract.js';
import { messageOf } from '../runtime/errors.js';
import { proxOps } from '../runtime/findings/remedy.js';
import { LOST_STATE } from '../runtime/findings/runbooks.js';
import { isMapping } from '../runtime/values.js';
import { until } from '../runtime/time/waiting.js';
import { ended, named } from '../runtime/words.js';
import { documentsOf } from '../talosForm/documents.js';
import type { WayOut } from '../runtime/findings/finding.js';
import { commandAfter, person, withText } from '../runtime/findings/ways.js';
import { retry } from '../runtime/time/retry.js';
import { refusalsAbout } from '../runtime/findings/refusal.js';

/** Where a machine configuration has the certificate of each CA. A worker has only the first two. */
const PLACES = {
  Talos: ['machine', 'ca', 'crt'],
  Kubernetes: ['cluster', 'ca', 'crt'],
  etcd: ['cluster', 'etcd', 'ca', 'crt'],
  'the API aggregator': ['cluster', 'aggregatorCA', 'crt'],
} as const;

/** The certificates of a cluster's CAs: PEM in base64. */
export type CaCertificates = Partial<Record<keyof typeof PLACES, string | undefined>>;

const NAMES = Object.keys(PLACES) as (keyof CaCertificates)[];

export function caCertificatesIn(configuration: string): CaCertificates {
  const documents = documentsOf(configuration);
  const at = (path: readonly string[]): unknown[] =>
    documents.map((document) => path.reduce<unknown>((all, key) => (isMapping(all) ? all[key] : undefined), document));
  return Object.fromEntries(NAMES.map((name) => [name, at(PLACES[name]).find((value) => typeof value === 'string')]));
}

export type AuthenticatedAnswer<T> =
  | { machine: 'ours'; value: T }
  | { machine: 'in maintenance' }
  | { machine: 'of other CA' }
  | { machine: 'silent'; why: string };

/** Sends a request with our certificate, and finds out why a machine does not accept that. Never throws. */
export async function askAuthenticated<T>(
  talos: Pick<TalosCli, 'maintenanceStatus'>,
  address: string,
  request: () => Promise<T>,
): Promise<AuthenticatedAnswer<T>> {
  const ask = (): Promise<AuthenticatedAnswer<T>> =>
    request().then(
      (value) => ({ machine: 'ours', value }),
      (error: unknown) =>
        isOfOtherCa(error) ? { machine: 'of other CA' } : { machine: 'silent', why: messageOf(error) },
    );
  const first = await ask();
  if (first.machine !== 'of other CA') return first;
  const isForeign = (error: unknown): boolean => error instanceof TalosError && error.trouble === 'foreign';
  const ifError = (error: unknown): boolean => !isForeign(error) && CUT_OFF.test(messageOf(error));
  try {
    const { stage } = await retry(() => talos.maintenanceStatus(address), { attempts: ATTEMPTS, ifError });
    return stage === 'maintenance' ? { machine: 'in maintenance' } : { machine: 'silent', why: `Talos is ${stage}` };
  } catch (error) {
    // It may have got our configuration between the two requests.
    return isForeign(error) ? ask() : { machine: 'silent', why: messageOf(error) };
  }
}

/** Talos closes a connection that has no certificate. In about one of six, talosctl sees that before the reason. */
const CUT_OFF = /broken pipe|reset by peer|EOF/;
const ATTEMPTS = 8;

/** A certificate that has expired, or a wrong clock, says nothing about the CA. */
function isOfOtherCa(error: unknown): boolean {
  return error instanceof TalosError && error.trouble === 'foreign' && !/expired|not yet valid/.test(error.message);
}

export type CaReader = Pick<TalosCli, 'maintenanceStatus' | 'machineConfiguration'>;

/** What a machine has answered when it was asked for its CAs. */
export async function readCaCertificates(
  talos: CaReader,
  address: string,
): Promise<AuthenticatedAnswer<CaCertificates>> {
  const answer = await askAuthenticated(talos, address, () => talos.machineConfiguration(address));
  return answer.machine === 'ours' ? { machine: 'ours', value: caCertificatesIn(answer.value) } : answer;
}

/** Enough for the Talos API of a machine that restarts. */
const ANSWER_TIMEOUT = 120_000;

/** The same for a machine that is about to get a configuration: it must answer. @throws Error. */
export function awaitCaCertificates(
  talos: CaReader,
  address: string,
  clock: Clock,
): Promise<AuthenticatedAnswer<CaCertificates>> {
  return until({
    clock,
    timeout: ANSWER_TIMEOUT,
    every: 5_000,
    look: async () => {
      const answer = await readCaCertificates(talos, address);
      return answer.machine === 'silent' ? { waiting: answer.why } : { done: answer };
    },
    onTimeout: ({ waiting }) => {
      throw refusalsAbout('reachability')('unreachable', {
        object: address,
        message: `The machine at ${address} got no configuration, because it does not show its CAs: ${ended(waiting)}`,
        remedy: `find out why it does not answer: ${proxOps('status')}`,
      }).spelledOut();
    },
  });
}

/** The CAs in which a machine differs from ours. An unreachable or new machine differs in none. */
export function differingCas(answer: AuthenticatedAnswer<CaCertificates>, own: CaCertificates): string[] {
  if (answer.machine !== 'ours') return answer.machine === 'of other CA' ? ['Talos'] : [];
  const live = answer.value;
  return NAMES.filter((name) => live[name] && own[name] && pemOf(live[name]) !== pemOf(own[name]));
}

function pemOf(certificate = ''): string {
  return Buffer.from(certificate, 'base64').toString().replace(/\s/g, '');
}

export function differingCasText(machine: string, names: string[]): string {
  return (
    `${machine} has another CA for ${named(names)} than the state, so prox-ops does not change this cluster. ` +
    'The CA was rotated, or the state belongs to another build.'
  );
}

/** @param names the CAs that differ. With another one for Talos, only the owner has a talosconfig that works. */
export function takingNewSecrets(names: string[]): WayOut {
  const lead = 'If you have rotated it, let the state take the new secrets';
  const way = names.includes('Talos')
    ? person(`${lead}, with the talosconfig that works now: ${proxOps('secrets accept --talosconfig FILE')}`)
    : commandAfter(lead, 'secrets', 'accept');
  return withText(way, `Otherwise, use the state that has the cluster's secrets: ${LOST_STATE}`);
}
