import { X509Certificate } from 'node:crypto';
import { connect } from 'node:tls';
import { urlToHttpOptions } from 'node:url';
import { TALOS_PORT } from '../clients/talos.js';
import { messageOf } from '../runtime/errors.js';
import { verdict, type Check, symptom } from '../cluster/check.js';
import type { Finding } from '../runtime/findings/finding.js';
import type { ExpectedCluster } from './expected.js';
import { timeSpanText } from './volumes.js';
import { ended } from '../runtime/words.js';

const HOUR = 3_600_000;
const DAY = 24 * HOUR;
/** Certificates that are renewed manually must be valid for at least this long. */
const LEAST = 30 * DAY;
/** Talos renews the certificates of its Talos API after half of their 24 hours. */
const LEAST_MACHINE = HOUR;
const TIMEOUT = 10_000;

interface Server {
  what: string;
  host: string;
  port: number;
  /** How long the certificate must still be valid, in milliseconds. */
  least: number;
  /** PEM; absent: the CA is not checked. */
  ca?: string;
}

/** A checked certificate. */
interface Checked {
  what: string;
  /** Milliseconds since the epoch. Absent for a Talos API, whose certificate always expires within a day. */
  ends?: number;
  problem?: Finding;
}

export function certificatesCheck(expected: ExpectedCluster): Check {
  return {
    id: 'certificates',
    describe: 'certificates of clients and servers are valid for long enough and from the right CA',
    how: 'kubeconfig and talosconfig in the state; TLS handshakes with the Kubernetes API, every Talos API and Proxmox',
    run: async ({ access, clock }) => {
      const now = clock.now();
      const endOf = (pem: string) => Date.parse(new X509Certificate(pem).validTo);
      const ofClients = expected.certificates.map(({ what, pem }) => checkEnd(what, endOf(pem), LEAST, now));
      const ofServers = await Promise.all(
        serversOf(expected, access.proxmoxEndpoint).map((server) => checkServer(server, now)),
      );
      const all = [...ofClients, ...ofServers];
      const problems = all.flatMap(({ problem }) => problem ?? []);
      const good = `${all.length} valid; ${nextEnd(all, now)}`;
      return verdict(problems, 'valid certificates from the right CA', good);
    },
  };
}

function serversOf({ nodes, endpoint, authorities }: ExpectedCluster, proxmox: string): Server[] {
  return [
    {
      what: 'Kubernetes API',
      ...addressOf(endpoint),
      least: LEAST,
      ca: authorities.kubernetes,
    },
    ...nodes.map(({ name, address: host }) => ({
      what: `Talos API of ${name}`,
      host,
      port: TALOS_PORT,
      least: LEAST_MACHINE,
      ca: authorities.talos,
    })),
    ...(proxmox === '' ? [] : [{ what: 'Proxmox', ...addressOf(proxmox), least: LEAST }]),
  ];
}

function addressOf(url: string): { host: string; port: number } {
  const { hostname, port } = urlToHttpOptions(new URL(url));
  return { host: hostname ?? '', port: Number(port ?? 443) };
}

/** Needs no client certificate, because the server sends its own first. */
async function checkServer({ what, host, port, least, ca }: Server, now: number): Promise<Checked> {
  return new Promise((resolve) => {
    const trust = ca === undefined ? {} : { ca: ca };
    const socket = connect({ host, port, timeout: TIMEOUT, rejectUnauthorized: false, ...trust });
    const name = `certificate of ${what === 'Proxmox' ? what : `the ${what}`}`;
    const unread = (why: string): void =>
      end({ what, problem: symptom(`${what}: ${why}`, `The ${name} could not be read: ${ended(why)}`) });
    const end = (checked: Checked): void => {
      socket.destroy();
      resolve(checked);
    };
    socket.on('secureConnect', () => {
      const { valid_to: validTo } = socket.getPeerCertificate();
      const checked = checkEnd(what, Date.parse(validTo), least, now, name);
      if (ca === undefined || socket.authorized) return end(checked);
      const why = `not signed by the cluster's CA: ${messageOf(socket.authorizationError)}`;
      end({ ...checked, problem: symptom(`${what}: ${why}`, `The ${name} is ${why}.`) });
    });
    socket.on('timeout', () => unread(`no answer within ${TIMEOUT / 1000} s`));
    socket.on('error', (error) => unread(messageOf(error)));
  });
}

function checkEnd(what: string, ends: number, least: number, now: number, name = what): Checked {
  const left = ends - now;
  const checked = { what, ...(least > LEAST_MACHINE && { ends }) };
  if (left >= least) return checked;
  const problem =
    left <= 0
      ? `expired ${timeSpanText(-left)} ago`
      : `expires in ${timeSpanText(left)}, expected at least ${timeSpanText(least)}`;
  const end =
    left <= 0 ? problem : `expires in ${timeSpanText(left)}, and should be valid for at least ${timeSpanText(least)}`;
  return { ...checked, problem: symptom(`${what}: ${problem}`, `The ${name} ${end}.`) };
}

function nextEnd(all: Checked[], now: number): string {
  const ending = all.flatMap(({ what, ends }) => (ends === undefined ? [] : [{ what, ends }]));
  const [next] = ending.sort((left, right) => left.ends - right.ends);
  return next ? `next to expire: ${next.what}, in ${timeSpanText(next.ends - now)}` : 'none expires';
}
