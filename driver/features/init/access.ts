import { X509Certificate } from 'node:crypto';
import type { ProxmoxClient } from '@prox-ops/operations/clients/proxmox/client';
import { trustProxmoxCertificate } from '@prox-ops/operations/clients/proxmox/request';
import { orUndefined } from '@prox-ops/operations/runtime/errors';
import { proxmoxOrigin } from '../../../config/reading/typed';
import { pastedToken, PROXMOX_TOKEN } from '../../../config/values/secretKeys';
import { secrets } from '../../run/secretFilter';
import { Blocked } from '../../run/exit';
import { certificateProblem, certificateToTrust, readCertificate, sameFingerprint } from './certificate';
import { checkProxmox, CREATE_TOKEN } from './checks';
import { refused, untilRight, type Dialog } from './dialog';
import { realClients } from '../../engine/access/ports';

/** From options or variables. */
export interface AccessAnswers {
  proxmox?: string | undefined;
  token?: string;
  fingerprint?: string;
  /** A certificate that the user has trusted before, in PEM. */
  ca?: string | undefined;
}

interface Access {
  endpoint: string;
  token: string;
  /** In PEM, for the stack file. Undefined if this computer trusts Proxmox anyway. */
  certificate: string | undefined;
  client: ProxmoxClient;
}

/** Asks for the address of Proxmox, its fingerprint and the token, and tries them. @throws CommandError. */
export async function askAccess(answers: AccessAnswers, dialog: Dialog): Promise<Access> {
  const { endpoint, certificate, trusted } = await untilRight(dialog, answers.proxmox, async () => {
    const origin = originOf(await required(answers.proxmox, '--proxmox', dialog, 'Address of Proxmox'));
    const served = await readCertificate(origin);
    const problem = certificateProblem(served.certificate, origin, new Date());
    if (problem !== undefined) throw refused(problem);
    return { endpoint: origin, ...served };
  });
  if (!trusted) {
    if (answers.fingerprint !== undefined || !isSignedBy(certificate, answers.ca))
      await confirmCertificate(endpoint, certificate, answers.fingerprint, dialog);
    trustProxmoxCertificate(certificate.toString());
  }
  if (answers.token === undefined) dialog.report(`No API token yet? Run this on a Proxmox host:\n\n${CREATE_TOKEN}\n`);
  const client = await untilRight(dialog, answers.token, async () => {
    const tried = realClients.proxmox(endpoint, await readToken(answers.token, dialog));
    await checkProxmox(tried);
    return tried;
  });
  const toTrust = trusted ? undefined : await certificateToTrust(client, certificate);
  return { endpoint, token: client.token, certificate: toTrust, client };
}

function isSignedBy(certificate: X509Certificate, ca = ''): boolean {
  return orUndefined(() => certificate.verify(new X509Certificate(ca).publicKey)) ?? false;
}

async function required(
  given: string | undefined,
  option: string,
  { ask }: Dialog,
  question: string,
  hidden = false,
): Promise<string> {
  const answer = given ?? (await ask(question, { hidden }));
  if (answer !== undefined && answer !== '') return answer;
  throw refused(`The question "${question}" has no answer. Type one at a terminal, or use ${option}`);
}

/** `192.168.1.10` becomes `https://192.168.1.10:8006`. */
export function originOf(typed: string): string {
  const origin = proxmoxOrigin(typed);
  if (origin !== undefined) return origin;
  throw refused(`Address of Proxmox: expected one like 192.168.1.10, found '${typed.trim()}'`);
}

async function confirmCertificate(
  endpoint: string,
  { fingerprint256: found }: X509Certificate,
  fingerprint: string | undefined,
  dialog: Dialog,
): Promise<void> {
  if (fingerprint !== undefined) {
    if (sameFingerprint(fingerprint, found)) return;
    throw refused(
      `${endpoint} may be another server, because its certificate has the fingerprint ${found}, not ` +
        `${fingerprint}. Check the address, and compare the certificate that Proxmox shows: the host > ` +
        'System > Certificates',
    );
  }
  dialog.report(
    `Your system does not know the certificate of ${endpoint}. Its SHA-256 fingerprint is\n  ${found}\n` +
      'Proxmox shows it in the web interface: the host > System > Certificates.',
  );
  const answer = await untilRight(dialog, undefined, async () => {
    const typed = (await dialog.ask('Is it the same? (yes/no)')) ?? '';
    if (dialog.interactive === true && !/^(y(es)?|no?)$/i.test(typed)) throw refused('Type yes or no');
    return typed;
  });
  if (/^y(es)?$/i.test(answer)) return;
  throw new Blocked(`The certificate of ${endpoint} is not confirmed. Compare it, then pass --fingerprint ${found}`);
}

async function readToken(given: string | undefined, dialog: Dialog): Promise<string> {
  const question = 'API token, as USER@REALM!ID=SECRET (it is not shown)';
  const token = pastedToken(await required(given, 'PROXMOX_VE_API_TOKEN or --token-file', dialog, question, true));
  secrets.addToken(token);
  if (PROXMOX_TOKEN.test(token)) return token;
  throw refused('API token: expected USER@REALM!ID=SECRET, with the secret that Proxmox showed, found another form');
}
