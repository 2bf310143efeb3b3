import { type TalosCli, TalosError } from '../clients/talos.js';
import { messageOf } from '../runtime/errors.js';
import { LOST_STATE } from '../runtime/runbooks.js';
import { isMapping } from '../runtime/values.js';
import { named } from '../runtime/words.js';
import { documentsOf } from '../talosForm/documents.js';

/** Where a machine configuration has the certificate of each authority. A worker has only the first two. */
const PLACES = {
  Talos: ['machine', 'ca', 'crt'],
  Kubernetes: ['cluster', 'ca', 'crt'],
  etcd: ['cluster', 'etcd', 'ca', 'crt'],
  'the API aggregator': ['cluster', 'aggregatorCA', 'crt'],
} as const;

/** The certificates of a cluster's authorities: PEM in base64. */
export type Authorities = Partial<Record<keyof typeof PLACES, string | undefined>>;

const NAMES = Object.keys(PLACES) as (keyof Authorities)[];

export function authoritiesIn(configuration: string): Authorities {
  const documents = documentsOf(configuration);
  const at = (path: readonly string[]): unknown[] =>
    documents.map((document) => path.reduce<unknown>((all, key) => (isMapping(all) ? all[key] : undefined), document));
  return Object.fromEntries(NAMES.map((name) => [name, at(PLACES[name]).find((value) => typeof value === 'string')]));
}

export type Answer<T> =
  | { machine: 'ours'; value: T }
  | { machine: 'in maintenance' }
  | { machine: 'of other authority' }
  | { machine: 'silent'; why: string };

/** Sends a request with our certificate, and finds out why a machine does not accept that. Never throws. */
export async function answerOf<T>(
  talos: Pick<TalosCli, 'maintenanceStatus'>,
  address: string,
  request: () => Promise<T>,
): Promise<Answer<T>> {
  const ask = (): Promise<Answer<T>> =>
    request().then(
      (value) => ({ machine: 'ours', value }),
      (error: unknown) =>
        isOfOtherAuthority(error) ? { machine: 'of other authority' } : { machine: 'silent', why: messageOf(error) },
    );
  const first = await ask();
  if (first.machine !== 'of other authority') return first;
  try {
    const { stage } = await talos.maintenanceStatus(address);
    return stage === 'maintenance' ? { machine: 'in maintenance' } : { machine: 'silent', why: `Talos is ${stage}` };
  } catch (error) {
    // It may have got our configuration between the two requests.
    const isRefused = error instanceof TalosError && error.trouble === 'foreign';
    return isRefused ? ask() : { machine: 'silent', why: messageOf(error) };
  }
}

/** A certificate that has expired, or a wrong clock, says nothing about the authority. */
function isOfOtherAuthority(error: unknown): boolean {
  return error instanceof TalosError && error.trouble === 'foreign' && !/expired|not yet valid/.test(error.message);
}

export type AuthorityReader = Pick<TalosCli, 'maintenanceStatus' | 'machineConfiguration'>;

/** The authorities in which the machine at this address differs from ours. A silent or new machine differs in none. */
export async function otherAuthorities(talos: AuthorityReader, address: string, own: Authorities): Promise<string[]> {
  const answer = await answerOf(talos, address, () => talos.machineConfiguration(address));
  if (answer.machine !== 'ours') return answer.machine === 'of other authority' ? ['Talos'] : [];
  const live = authoritiesIn(answer.value);
  return NAMES.filter((name) => live[name] && own[name] && pemOf(live[name]) !== pemOf(own[name]));
}

function pemOf(certificate = ''): string {
  return Buffer.from(certificate, 'base64').toString().replace(/\s/g, '');
}

export function otherAuthoritiesText(machine: string, names: string[]): string {
  return (
    `${machine} has another authority for ${named(names)} than the state, so prox-ops does not change this cluster. ` +
    'The authority was rotated, or the state belongs to another build.'
  );
}

export const USE_CURRENT_SECRETS = `use the state that has the cluster's secrets. After a rotation, adopt the cluster again: see ${LOST_STATE}`;
