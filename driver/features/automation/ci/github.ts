import { Readable } from 'node:stream';
import { Octokit } from '@octokit/rest';
import { answerText } from '@prox-ops/operations/clients/answerSize';
import { fetchThroughProxy } from '@prox-ops/operations/clients/proxy';
import type { Environment } from '@prox-ops/operations/runtime/contract/runContext';
import { ended, named } from '@prox-ops/operations/runtime/words';
import { warn } from '../../../../tools/print';
import { CommandError } from '../../../run/exit';
import { secrets } from '../../../run/secretFilter';

/** Milliseconds for one request with its whole answer. */
const TIMEOUT = 30_000;

/** A GitHub repository and an authenticated client. */
export interface Repository {
  api: Octokit;
  owner: string;
  repo: string;
}

/**
 * Finds the repository of the job from the variables that GitHub Actions sets. The workflow must pass GITHUB_TOKEN.
 * @throws CommandError that names every missing variable.
 */
export function repositoryFrom(environment: Environment = process.env, timeout = TIMEOUT): Repository {
  const wanted = ['GITHUB_API_URL', 'GITHUB_REPOSITORY', 'GITHUB_TOKEN'] as const;
  const missing = wanted.filter((name) => (environment[name] ?? '') === '');
  if (missing.length > 0)
    throw new CommandError(
      `${named(missing)} ${missing.length === 1 ? 'is' : 'are'} not set. Run this command in a GitHub Actions job.`,
    );
  const { GITHUB_API_URL: baseUrl = '', GITHUB_REPOSITORY: name = '', GITHUB_TOKEN: auth = '' } = environment;
  const [, owner, repo] = /^([^/\s]+)\/([^/\s]+)$/.exec(name) ?? [];
  if (owner === undefined || repo === undefined)
    throw new CommandError(`GITHUB_REPOSITORY: expected OWNER/NAME, found ${name}.`);
  secrets.addToken(auth);
  const silent = () => undefined;

  const log = { debug: silent, info: silent, warn: (message: string) => warn(secrets.clean(message)), error: silent };
  return {
    api: new Octokit({ auth, baseUrl, log, userAgent: 'prox-ops', request: { fetch: fetchWithin(timeout) } }),
    owner,
    repo,
  };
}

function fetchWithin(timeout: number): typeof fetch {
  return async (url, options) => {
    const limit = new AbortController();
    const timer = setTimeout(() => limit.abort(new Error(`no answer within ${timeout / 1000} s`)), timeout);
    try {
      const response = await fetchThroughProxy(url, { ...options, signal: limit.signal });
      // Octokit would take an answer that breaks off for an empty one.
      await answerText(Readable.from(response.clone().body ?? []));
      return response;
    } finally {
      clearTimeout(timer);
    }
  };
}

/** Calls GitHub. @throws CommandError that names the call, the answer and the permission that the token may lack. */
export async function callGitHub<T>(what: string, permission: string, call: () => Promise<T>): Promise<T> {
  try {
    return await call();
  } catch (error) {
    const { status, message } = error as { status?: number; message: string };
    if (status === undefined || status === 500)
      throw new CommandError(`GitHub failed while prox-ops was ${what}: ${message}`);
    const hint = [401, 403, 404].includes(status) ? ` The job's token needs ${permission}.` : '';
    throw new CommandError(`GitHub answered with ${status} while prox-ops was ${what}: ${ended(message)}${hint}`);
  }
}
