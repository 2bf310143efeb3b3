import { readFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { parse } from 'yaml';
import { packagePath } from '@prox-ops/operations/runtime/packagePath';
import { orUndefined } from '@prox-ops/operations/runtime/errors';
import { Blocked } from '../run/exit';
import { stateLocation } from './locks/location';

/** Where Pulumi keeps the state. */
interface Backend {
  url: string;
  /** The setting that chooses it. */
  source: string;
}

const CLOUD = 'https://api.pulumi.com';
const NEXT = `Next: set PULUMI_BACKEND_URL to file://FOLDER or s3://BUCKET. To move an existing state there: ${packagePath('docs/state.md#move-the-state-into-a-bucket')}`;

/** `backend.url` of the project's Pulumi.yaml. */
export function projectBackend(directory: string): string | undefined {
  return read<{ backend?: { url?: string } }>(join(directory, 'Pulumi.yaml'))?.backend?.url;
}

/** `name` of the project's Pulumi.yaml. Undefined if that file is missing or invalid. */
export function projectName(directory: string): string | undefined {
  return read<{ name?: string }>(join(directory, 'Pulumi.yaml'))?.name;
}

/** The backend that the Pulumi CLI would choose, without asking it: it would log in first. */
export function namedBackend(directory: string, environment = process.env): Backend | undefined {
  const home = environment.PULUMI_CREDENTIALS_PATH || environment.PULUMI_HOME || join(homedir(), '.pulumi');
  const choices = {
    PULUMI_BACKEND_URL: environment.PULUMI_BACKEND_URL,
    'backend.url in Pulumi.yaml': projectBackend(directory),
    'pulumi login': read<{ current?: string }>(join(home, 'credentials.json'))?.current,
    PULUMI_ACCESS_TOKEN: environment.PULUMI_ACCESS_TOKEN && CLOUD,
  };
  for (const [source, url] of Object.entries(choices)) if (url) return { url: String(url), source };
  return undefined;
}

/** The same. @throws Blocked without one. */
export function requireBackend(directory: string, environment = process.env): Backend {
  const backend = namedBackend(directory, environment);
  if (backend) return backend;
  throw new Blocked(
    'No folder or S3 bucket is set for the state. Pulumi would use Pulumi Cloud, which prox-ops cannot ' +
      `lock. Nothing was changed. ${NEXT}`,
  );
}

/** Call before a command that changes the cluster or the state. @throws Blocked for other backends than files and S3. */
export function requireLockableBackend(directory: string, environment = process.env): void {
  const backend = requireBackend(directory, environment);
  if (!stateLocation(backend.url, directory)) throw notLockable(backend);
}

export function notLockable({ url, source }: Backend): Blocked {
  const found = /^https?:/.test(url) ? `Pulumi Cloud at ${shownBackend(url)}` : shownBackend(url);
  return new Blocked(
    `State backend (${source}): expected file:// or s3://, found ${found}. prox-ops repairs the state of an interrupted ` +
      `run under the stack's lock, and cannot take that lock there. Nothing was changed. ${NEXT}`,
  );
}

/** The address of a database may have a password. */
export function shownBackend(url: string): string {
  return /^(file|s3):/.test(url) ? url : url.replace(/\/\/.*@/, '//').replace(/\?.*/, '');
}

/** Undefined for a missing or invalid file. The CLI reports an invalid one. */
function read<T>(file: string): T | undefined {
  return orUndefined(() => parse(readFileSync(file, 'utf8')) as T);
}
