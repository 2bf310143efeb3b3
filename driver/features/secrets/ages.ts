import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { AFTER_LEAK } from '@prox-ops/operations/runtime/findings/runbooks';
import { counted } from '@prox-ops/operations/runtime/words';
import { CA_NAMES, certificateOf, fingerprint } from './bundle';
import type { HeldSecrets } from './held';
import { textTable } from '../../show/table';

/** Days after which a secret should be renewed, if a routine command can do that. */
export const ROTATION_DAYS = 90;
/** Any certificate is due if it expires within this many days. */
const EXPIRY_DAYS = 30;
const DAY = 86_400_000;

export interface SecretAge {
  name: string;
  /** Days since it was created; undefined if not known. */
  days: number | undefined;
  /** Only certificates have this. */
  expires?: Date;
  due: boolean;
  /** How to renew it. */
  rotation: string;
}

/** Names of the secrets that can be renewed while the cluster runs. */
export const TALOSCONFIG = "client certificate of the administrator's talosconfig";
export const KUBECONFIG = "client certificate of the administrator's kubeconfig";
export const PROXMOX_TOKEN = 'Proxmox API token';

const REBUILD = 'part of the cluster identity: only with a new cluster';
const ROTATE_CA = 'if it has leaked: talosctl rotate-ca, then npx prox-ops secrets accept';
const CLIENT = 'npx prox-ops secrets rotate';
const TOKEN = 'nodes need it to join: only with a new cluster';

/**
 * The secrets of a cluster with their ages. The age of secrets without a certificate counts from their entry in the
 * state. An adopted cluster has no time there. Its secrets were made together with etcd's CA, which no rotation changes.
 */
export function agesOf(held: HeldSecrets, now: Date): SecretAge[] {
  const { created = new Date(certificateOf(held.bundle.certs.etcd.crt).validFrom) } = held;
  const kept = (name: string, rotation: string, since = created): SecretAge => ({
    name,
    days: daysBetween(since, now),
    due: false,
    rotation,
  });
  const client = (name: string, certificate: string | undefined): SecretAge[] =>
    certificate === undefined ? [] : [routine(certificateAge(name, certificate, CLIENT, now))];
  const { certs, secrets } = held.bundle;
  return [
    ...client(TALOSCONFIG, held.clientCertificate),
    ...client(KUBECONFIG, held.kubeconfigCertificate),
    ...(held.tokenSince === undefined ? [] : [routine(kept(PROXMOX_TOKEN, tokenRotation(held), held.tokenSince))]),
    ...CA_NAMES.map((name) =>
      certificateAge(`certs.${name}`, certs[name].crt, ['os', 'k8s'].includes(name) ? ROTATE_CA : REBUILD, now),
    ),
    kept('certs.k8sserviceaccount', REBUILD),
    kept('cluster.secret', TOKEN),
    ...Object.keys(secrets).map((name) => kept(`secrets.${name}`, name === 'bootstraptoken' ? TOKEN : REBUILD)),
    kept('trustdinfo.token', TOKEN),
  ];
}

function tokenRotation({ tokenFile }: HeldSecrets): string {
  return tokenFile === undefined
    ? 'create a new one in Proxmox, then npx prox-ops secrets rotate --proxmox-token FILE'
    : `create a new one in Proxmox, put it into ${tokenFile} or PROXMOX_VE_API_TOKEN, then npx prox-ops up`;
}

function certificateAge(name: string, crt: string, rotation: string, now: Date): SecretAge {
  const certificate = certificateOf(crt);
  const expires = new Date(certificate.validTo);
  const days = daysBetween(new Date(certificate.validFrom), now);
  const due = daysBetween(now, expires) < EXPIRY_DAYS;
  return { name, days, expires, due, rotation };
}

/** Only these secrets are due by their age. For the others, that alarm would never end, and would hide a real expiry. */
function routine(age: SecretAge): SecretAge {
  return { ...age, due: age.due || age.days === undefined || age.days > ROTATION_DAYS };
}

function daysBetween(from: Date, to: Date): number {
  return Math.floor((to.getTime() - from.getTime()) / DAY);
}

export function agesText(held: HeldSecrets, ages: SecretAge[]): string {
  const rows = ages.map(({ name, days, expires, due, rotation }) => {
    return [name, days ?? 'unknown', date(expires), due ? 'due' : '', rotation];
  });
  const table = textTable(['secret', 'days old', 'expires', '', 'how to renew'], rows);
  const due = ages.filter((age) => age.due).length;
  const rule = `${due === 0 ? 'No secret is' : counted(due, 'secret is', 'secrets are')} due for renewal (after ${ROTATION_DAYS} days).`;
  const guard = `The Talos secrets are ${held.protected ? '' : 'NOT '}protected from deletion in the state.`;
  return `${table}\n${rule} ${guard} Their Talos CA is ${fingerprint(held.bundle)}.`;
}

/**
 * The result of a rotation for the operator: a table of the ages before and after, and notes.
 * @param formerToken name of the Proxmox API token that was replaced.
 */
export function rotationText(
  before: SecretAge[],
  after: SecretAge[],
  formerToken?: string,
): { table: string; facts: string[] } {
  const rows = after.map(({ name, days, expires, due }) => {
    const old = before.find((one) => one.name === name);
    return [name, old?.days ?? 'unknown', days ?? 'unknown', date(expires), due ? 'due' : ''];
  });
  const table = textTable(['secret', 'days old before', 'now', 'expires', ''], rows);
  const facts = formerCertificates(before, after);
  if (formerToken !== undefined)
    facts.push(`Proxmox API token: ${formerToken} is no longer used, but stays valid until you remove it in Proxmox.`);
  facts.push(
    'Copies of the Talos secrets (secrets export) contain no client certificates: they stay valid, and you need no new one.',
    `To get the new ones: ${proxOps('talosconfig --merge')} && ${proxOps('kubeconfig --merge')}`,
  );
  return { table, facts };
}

function formerCertificates(before: SecretAge[], after: SecretAge[]): string[] {
  return before.flatMap(({ name, expires }) => {
    const now = after.find((other) => other.name === name)?.expires;
    if (expires === undefined || now === undefined || now.getTime() === expires.getTime()) return [];
    return [
      `${name}: the new one expires on ${date(now)}. The old one cannot be revoked, and gives access until ` +
        `${date(expires)}. If it was stolen, see ${AFTER_LEAK}`,
    ];
  });
}

function date(day: Date | undefined): string {
  return day?.toISOString().slice(0, 10) ?? '';
}
