import type { KubernetesClient } from './kubernetes.js';
import { readKubeconfig } from './kubeconfig.js';
import type { TalosCli } from './talos.js';

/** Asks the API server of one control plane. Other requests go to any that answers. */
export interface ApiServers {
  /** Why the API server of this control plane is not ready; undefined if it is. Without an address: that of the VIP. */
  notReady(address?: string): Promise<string | undefined>;
  /** Whether that API server runs, but its credentials and ours do not fit. */
  refuses?(address?: string): Promise<boolean>;
  /** Whether this control plane has the VIP now. */
  holdsVip(address: string): Promise<boolean>;
}

type Probe = Pick<KubernetesClient, 'readiness'>;

export function apiServerUrl(address: string): string {
  return `https://${address.includes(':') ? `[${address}]` : address}:6443`;
}

/**
 * @param admin the administrator's kubeconfig, which names the VIP.
 * @param asAdmin only if `client` has another identity.
 */
export function apiServersOf(
  client: Probe,
  talos: Pick<TalosCli, 'linkAddresses'>,
  admin: () => Promise<string>,
  asAdmin?: (kubeconfig: string) => Probe,
): ApiServers {
  const ask = async (address?: string): ReturnType<Probe['readiness']> => {
    if (address === undefined) return client.readiness();
    const answer = await client.readiness(apiServerUrl(address));
    // The kubeconfig may have been made for a proxy in front of the API servers.
    return asAdmin && answer.isRefused ? asAdmin(await admin()).readiness(apiServerUrl(address)) : answer;
  };
  return {
    notReady: async (address) => (await ask(address)).why,
    refuses: async (address) => (await ask(address)).isRefused === true,
    holdsVip: async (address) => {
      const { hostname } = new URL(readKubeconfig(await admin()).getCurrentCluster()?.server ?? '');
      const vip = hostname.replace(/^\[|\]$/g, '');
      // The endpoint of an adopted cluster may be the node's own address.
      if (vip === address) return false;
      // It may also be the node's own IPv6 address, which has the prefix of its network.
      const alone = `${vip}/${vip.includes(':') ? 128 : 32}`;
      return (await talos.linkAddresses(address)).some((found) => found.address === alone);
    },
  };
}
