import { setGlobalProxyFromEnv } from 'node:http';

/**
 * `fetch` for services outside of the cluster. An HTTPS request goes through the proxy in HTTPS_PROXY, unless NO_PROXY names
 * its host.
 */
export async function fetchThroughProxy(url: string | URL | Request, options?: RequestInit): Promise<Response> {
  const { https_proxy, HTTPS_PROXY, no_proxy, NO_PROXY } = process.env;
  const proxy = https_proxy || HTTPS_PROXY;
  if (!proxy || !new Request(url).url.startsWith('https:')) return fetch(url, options);
  // Node's setting is global, and `fetch` reads it at once. It must not stay, because Proxmox and the cluster need a direct route.
  const restore = setGlobalProxyFromEnv({
    // Pulumi and talosctl also accept a proxy without a scheme.
    HTTPS_PROXY: proxy.includes('://') ? proxy : `http://${proxy}`,
    NO_PROXY: no_proxy || NO_PROXY,
  });
  try {
    return fetch(url, options);
  } finally {
    restore();
  }
}
