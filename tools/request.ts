import type { Response } from 'undici';

/** A host that cannot be reached is not asked again: the tool is built instead. */
const RETRIES = { maxRetries: 2, minTimeout: 250, retryAfter: false, errorCodes: ['ECONNRESET', 'UND_ERR_SOCKET'] };

/** A GET request that honours HTTPS_PROXY and NO_PROXY, and is repeated after a server error or a broken connection. */
export async function get(url: string, signal: AbortSignal): Promise<Response> {
  // Loaded on demand: most commands download nothing.
  const { Agent, EnvHttpProxyAgent, fetch, RetryAgent } = await import('undici');
  const httpsProxy = [process.env['https_proxy'], process.env['HTTPS_PROXY']].find(Boolean);
  const agent = url.startsWith('https:') && httpsProxy ? new EnvHttpProxyAgent({ httpsProxy }) : new Agent();
  return fetch(url, { signal, dispatcher: new RetryAgent(agent, RETRIES) });
}
