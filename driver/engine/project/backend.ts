import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { parse } from 'yaml';
import { orUndefined } from '@prox-ops/operations/runtime/errors';
import { Blocked } from '../../run/exit';
import { secrets } from '../../run/secretFilter';
import { missingFolder, missingFolderError, missingStates } from './missingFolder';
import { CLOUD, pulumiLogin } from './pulumiLogin';

/** Where Pulumi keeps the state. */
interface Backend {
  url: string;
  /** The setting that chooses it. */
  source: string;
}

const KINDS = ['file', 's3', 'gs', 'azblob', 'postgres', 'https', 'http'];

/** `backend.url` of the project's Pulumi.yaml. */
export function projectBackend(directory: string): string | undefined {
  return read<{ backend?: { url?: string } }>(join(directory, 'Pulumi.yaml'))?.backend?.url;
}

/** `name` of the project's Pulumi.yaml. Undefined if that file is missing or invalid. */
export function projectName(directory: string): string | undefined {
  return read<{ name?: string }>(join(directory, 'Pulumi.yaml'))?.name;
}

/** The backend that the Pulumi CLI would choose. Only an encrypted login makes it ask the CLI, which logs in first. */
export function namedBackend(directory: string, environment = process.env): Backend | undefined {
  const choices = {
    PULUMI_BACKEND_URL: environment.PULUMI_BACKEND_URL,
    'backend.url in Pulumi.yaml': projectBackend(directory),
  };
  for (const [source, url] of Object.entries(choices)) if (url) return { url: String(url), source };
  const login = pulumiLogin(directory, environment);
  if (login) return login.url === undefined ? undefined : { url: login.url, source: 'pulumi login' };
  return environment.PULUMI_ACCESS_TOKEN ? { url: CLOUD, source: 'PULUMI_ACCESS_TOKEN' } : undefined;
}

/** The same. @throws Blocked without one, if it is a private folder that is missing, or if Pulumi has no such backend. */
export function requireBackend(directory: string, environment = process.env): Backend {
  const backend = namedBackend(directory, environment);
  const missing = backend
    ? missingStates(directory).find(({ state }) => backend.url === pathToFileURL(state).href)?.state
    : missingFolder(directory);
  if (missing !== undefined) throw missingFolderError(missing);
  if (!backend && pulumiLogin(directory, environment))
    throw new Blocked(
      "The backend of the state is not known, because Pulumi's login is encrypted and pulumi whoami does not give its address. " +
        'Set PULUMI_BACKEND_URL to the address that you gave pulumi login.',
    );
  // The shell may have no `pulumi` to log in with, and `prox-ops env` needs a backend.
  if (!backend)
    throw new Blocked('No backend is set for the state. Set PULUMI_BACKEND_URL, or backend.url in Pulumi.yaml.');
  const { url, source } = backend;
  if (!KINDS.some((kind) => url.startsWith(`${kind}://`)))
    throw new Blocked(
      `Pulumi has no backend like ${shownBackend(url)}. ` +
        `Correct ${source}: its address must begin with one of ${KINDS.map((kind) => `${kind}://`).join(', ')}`,
    );
  if (url !== withoutPassword(url)) secrets.add(passwordIn(url));
  return backend;
}

/** Pulumi Cloud, or a server with its API. */
export function isService(url: string): boolean {
  return /^https?:/.test(url);
}

const PASSWORD = /(?<=^\w+:\/\/[^:/@]*):(.*)(?=@)|(?<=[?&])password=([^&]*)&?/g;

export function withoutPassword(url: string): string {
  return url.replaceAll(PASSWORD, '');
}

function passwordIn(url: string): string {
  const [found] = url.matchAll(PASSWORD);
  return found?.[1] ?? found?.[2] ?? '';
}

/** The address of a database may have a password. */
export function shownBackend(url: string): string {
  return /^(file|s3):/.test(url) ? url : url.replace(/\/\/.*@/, '//').replace(/\?.*/, '');
}

/** Undefined for a missing or invalid file. The CLI reports an invalid one. */
function read<T>(file: string): T | undefined {
  return orUndefined(() => parse(readFileSync(file, 'utf8')) as T);
}
