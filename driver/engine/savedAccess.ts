import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { trustProxmoxCertificate } from '@prox-ops/operations/clients/proxmox/request';
import { pastedToken } from '../../config/secretKeys';
import { yamlValue } from '../../config/reading/yaml';
import { readStackText } from '../stack/stackText';
import { projectBackend } from './backend';

/** What `prox-ops init` saves for a stack, so that you do not have to set variables. */
export interface SavedAccess {
  /** Folder of Pulumi's state. */
  state: string;
  /** File with the passphrase that encrypts the secrets in the state. */
  passphrase: string;
  /** File with the API token of Proxmox. */
  token: string;
}

const FOLDER = join('.prox-ops', 'stacks');

export function savedAccess(directory: string, stackName: string): SavedAccess {
  const folder = join(directory, FOLDER, stackName);
  return {
    state: join(folder, 'state'),
    passphrase: join(folder, 'passphrase'),
    token: join(folder, 'proxmox-token'),
  };
}

/** Stacks with saved access. */
export function savedStacks(directory: string): string[] {
  const folder = join(directory, FOLDER);
  return existsSync(folder) ? readdirSync(folder).sort() : [];
}

/** Sets the variables of a stack from what `init` has saved. Variables that are already set are kept. */
export function useSavedAccess(directory: string, stackName: string, environment = process.env): void {
  const { state, passphrase, token } = savedAccess(directory, stackName);
  if (environment.PROXMOX_VE_API_TOKEN)
    environment.PROXMOX_VE_API_TOKEN = pastedToken(environment.PROXMOX_VE_API_TOKEN);
  if (!existsSync(passphrase)) return;
  const wasMoved = !existsSync(state) && projectBackend(directory) !== undefined;
  if (!wasMoved) environment.PULUMI_BACKEND_URL ??= pathToFileURL(state).href;
  environment.PULUMI_CONFIG_PASSPHRASE_FILE ??= passphrase;
  if (existsSync(token)) environment.PROXMOX_VE_API_TOKEN ??= pastedToken(readFileSync(token, 'utf8').trim());
}

/** Where Go looks for certificates if SSL_CERT_DIR is not set. */
const SYSTEM_CERTIFICATES = ['/etc/ssl/certs', '/etc/pki/tls/certs'];

/**
 * Lets this process and the programs that it starts trust the certificate in the stack file (proxmox.certificate):
 * SSL_CERT_DIR is for Pulumi's plugins, which are Go programs, and NODE_EXTRA_CA_CERTS for the program.
 * @throws CommandError if the stack file is too large or no text.
 */
export function trustStackCertificate(
  { directory, stackName, stackFile }: { directory: string; stackName: string; stackFile: string },
  environment = process.env,
): void {
  const text = readStackText(stackFile);
  const pem = text.includes('-----BEGIN CERTIFICATE-----') ? certificateIn(text) : undefined;
  if (pem === undefined) return;
  trustProxmoxCertificate(pem);
  const folder = join(directory, '.prox-ops', 'certificates', stackName);
  const file = join(folder, 'proxmox.pem');
  const { NODE_EXTRA_CA_CERTS: others, SSL_CERT_DIR: folders } = environment;
  if (others === file) return;
  mkdirSync(folder, { recursive: true });
  writeFileSync(file, `${others && existsSync(others) ? readFileSync(others, 'utf8') : ''}\n${pem}`, { mode: 0o600 });
  environment.NODE_EXTRA_CA_CERTS = file;
  environment.SSL_CERT_DIR = [...(folders ? [folders] : SYSTEM_CERTIFICATES), folder].join(delimiter);
}

/** Undefined if the file is not valid. The check of the stack file reports that. */
function certificateIn(text: string): string | undefined {
  try {
    const { config } = yamlValue(text) as { config?: Record<string, { certificate?: unknown } | undefined> };
    const certificate = config?.['prox-ops:proxmox']?.certificate;
    return typeof certificate === 'string' ? certificate : undefined;
  } catch {
    return undefined;
  }
}
