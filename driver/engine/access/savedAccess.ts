import { existsSync, mkdirSync, readdirSync, readFileSync } from 'node:fs';
import { basename, delimiter, dirname, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { replaceFile } from '@prox-ops/operations/runtime/files/replaceFile';
import { trustProxmoxCertificate } from '@prox-ops/operations/clients/proxmox/request';
import { orUndefined } from '@prox-ops/operations/runtime/errors';
import { mapping, valueAt } from '../../../config/reading/values';
import { savedAccess, stacksFolder } from '../../../config/run/savedAccess';
import { pastedToken } from '../../../config/values/secretKeys';
import { yamlValue } from '../../../config/reading/yaml';
import { CommandError } from '../../run/exit';
import { readSavedFile } from '../../stack/savedFile';
import { readStackText } from '../../stack/stackText';
import { namedBackend, projectBackend, withoutPassword } from '../project/backend';
import { ORGANIZATION } from '../project/stackName';
import { OWN_PATHS } from '../../../config/run/ownFolder';
import { isLost } from '@prox-ops/operations/runtime/files/fileProblems';

export { savedAccess };

/** Variable with the stack file for which `prox-ops env` has prepared the shell. */
export const SHELL_STACK = 'PROX_OPS_ENV';

/** Stacks with saved access. */
export function savedStacks(directory: string): string[] {
  const folder = stacksFolder(directory);
  return existsSync(folder) ? readdirSync(folder).sort() : [];
}

/** Sets the variables of a stack from what `init` has saved. Variables that are already set are kept. */
export function useSavedAccess(directory: string, stackName: string, environment = process.env): void {
  forgetShellStack(environment);
  const { state, backend, passphrase, token } = savedAccess(directory, stackName);
  if (environment.PROXMOX_VE_API_TOKEN)
    environment.PROXMOX_VE_API_TOKEN = pastedToken(environment.PROXMOX_VE_API_TOKEN);
  if (!existsSync(passphrase)) return;
  const wasMoved = !existsSync(state) && projectBackend(directory) !== undefined;
  if (!existsSync(state) && existsSync(backend)) useSavedBackend(backend, directory, environment);
  else if (!wasMoved) environment.PULUMI_BACKEND_URL ??= pathToFileURL(state).href;
  environment.PULUMI_CONFIG_PASSPHRASE_FILE ??= passphrase;
  if (!isLost(token)) environment.PROXMOX_VE_API_TOKEN ??= pastedToken(readSavedFile(token, 'an API token').trim());
}

interface SavedBackend {
  /** Without a password. */
  url: string;
  organization?: string | undefined;
}

/** Says where the state is, so that a later `pulumi login` does not lead to an empty stack. */
export function backendText(url: string): string {
  const saved: SavedBackend = { url: withoutPassword(url), organization: process.env[ORGANIZATION] };
  return `${JSON.stringify(saved)}\n`;
}

function savedBackend(file: string): SavedBackend {
  const { url, organization } = mapping(orUndefined((): unknown => JSON.parse(readFileSync(file, 'utf8'))));
  if (typeof url === 'string') return { url, ...(typeof organization === 'string' && { organization }) };
  throw new CommandError(
    `${file} does not say where the state is. Write this into it: { "url": "ADDRESS OF THE BACKEND" }`,
  );
}

function useSavedBackend(file: string, directory: string, environment: NodeJS.ProcessEnv): void {
  const { url, organization } = savedBackend(file);
  // The login may have the password.
  const isNamed = withoutPassword(namedBackend(directory, environment)?.url ?? '') === url;
  if (!isNamed && projectBackend(directory) === undefined) environment.PULUMI_BACKEND_URL ??= url;
  if (organization !== undefined) environment[ORGANIZATION] = organization;
}

/** What `prox-ops env` has set is not the user's choice: a command for another stack must not get that state. */
export function forgetShellStack(environment: NodeJS.ProcessEnv): void {
  const file = environment[SHELL_STACK];
  if (!file) return;
  const name = basename(file, '.yaml').replace(/^Pulumi\./, '');
  const { backend } = savedAccess(dirname(file), name);
  // The project or its private folder may have moved since.
  const isSaved = (path = ''): boolean =>
    /\/(?:\.prox-ops|prox-ops\/projects\/[^/]+)\/stacks\/([^/]+)\/(?:state|passphrase)$/.exec(path)?.[1] === name;
  for (const variable of ['PULUMI_BACKEND_URL', 'PULUMI_CONFIG_PASSPHRASE_FILE'])
    if (isSaved(environment[variable])) delete environment[variable];
  if (existsSync(backend) && environment.PULUMI_BACKEND_URL === savedBackend(backend).url)
    delete environment.PULUMI_BACKEND_URL;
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
  platform: NodeJS.Platform = process.platform,
): void {
  const text = readStackText(stackFile);
  if (!text.includes('-----BEGIN CERTIFICATE-----')) return;
  // The check of the stack file reports one that is not valid.
  const pem = orUndefined(() => valueAt(yamlValue(text), ['config', 'prox-ops:proxmox', 'certificate']));
  if (typeof pem !== 'string') return;
  trustProxmoxCertificate(pem);
  const folder = join(directory, OWN_PATHS.certificates, stackName);
  const file = join(folder, 'proxmox.pem');
  const { NODE_EXTRA_CA_CERTS: others, SSL_CERT_DIR: folders } = environment;
  const trusted = others && existsSync(others) ? readFileSync(others, 'utf8') : '';
  // After `prox-ops env`, the variable outlives a change of the stack file.
  if (others === file && trusted.includes(pem)) return;
  mkdirSync(folder, { recursive: true });
  const content = `${trusted}\n${pem}`;
  // Every command comes here, and `status` must work on a full disk.
  if (orUndefined(() => readFileSync(file, 'utf8')) !== content) replaceFile(file, content, { mode: 0o600 });
  environment.NODE_EXTRA_CA_CERTS = file;
  // On macOS, Go uses the keychain. From Go 1.27 on, this variable would switch it off, with all public CAs.
  if (platform === 'darwin' && !folders) return;
  environment.SSL_CERT_DIR = [...new Set([...(folders ? folders.split(delimiter) : SYSTEM_CERTIFICATES), folder])].join(
    delimiter,
  );
}
