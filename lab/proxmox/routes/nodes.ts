import type { Route } from '../http/router.js';
import { hostResource, hostStatus } from '../reports.js';
import { imageFilename, serverAnswer } from '../downloads.js';
import type { Site } from '../site.js';
import type { ProxmoxHost } from '../../world/inventory.js';

/** Only the bridge with the host's address has a gateway. */
function bridgeRow({ world }: Site, { address, mtus }: ProxmoxHost, iface: string): object {
  const { uplink } = world.inventory;
  const mtu = mtus?.[iface];
  const row = { iface, type: 'bridge', active: 1, autostart: 1, ...(mtu !== undefined && { mtu: String(mtu) }) };
  if (uplink?.bridge !== iface) return { ...row, method: 'manual' };
  const { prefix, gateway } = uplink;
  return { ...row, method: 'static', address, netmask: String(prefix), cidr: `${address}/${prefix}`, gateway };
}

export const nodeRoutes: Route[] = [
  {
    method: 'GET',
    path: '/nodes',
    params: {},
    run: ({ site }) => site.hosts.all().map(({ name }) => hostResource(site, name)),
  },
  {
    method: 'GET',
    path: '/nodes/{node}/status',
    params: {},
    run: ({ site, vars }) => hostStatus(site, vars.node!),
  },
  {
    method: 'GET',
    path: '/nodes/{node}/hardware/pci',
    params: { 'pci-class-blacklist': 'string?' },
    run: ({ site, vars }) =>
      site.hosts.reach(vars.node!).pci.map(({ path, id, subsystemId, iommuGroup, description }) => {
        const [vendor, device, subVendor, subDevice] = `${id}:${subsystemId}`.split(':').map((part) => `0x${part}`);
        const subsystem = { subsystem_vendor: subVendor, subsystem_device: subDevice };
        return {
          id: path,
          class: '0x030000',
          vendor,
          device,
          device_name: description,
          ...subsystem,
          iommugroup: iommuGroup,
        };
      }),
  },
  // The lab has no containers.
  { method: 'GET', path: '/nodes/{node}/lxc', params: {}, run: ({ site, vars }) => (site.hosts.reach(vars.node!), []) },
  {
    method: 'GET',
    path: '/nodes/{node}/network',
    params: { type: 'string?' },
    run: ({ site, vars, params }) => {
      const wanted = params.optional('type');
      const host = site.hosts.reach(vars.node!);
      if (wanted !== undefined && !['bridge', 'any_bridge', 'any_local_bridge'].includes(wanted)) return [];
      return host.bridges.map((iface) => bridgeRow(site, host, iface));
    },
  },
  {
    method: 'GET',
    path: '/nodes/{node}/dns',
    params: {},
    run: ({ site, vars }) => {
      site.hosts.reach(vars.node!);
      const servers = site.world.inventory.uplink?.nameservers ?? [];
      return Object.fromEntries(servers.map((address, index) => [`dns${index + 1}`, address]));
    },
  },
  {
    method: 'GET',
    path: '/nodes/{node}/certificates/info',
    params: {},
    run: ({ site, vars }) => {
      site.hosts.reach(vars.node!);
      return site.authority === undefined ? [] : [{ filename: 'pve-root-ca.pem', pem: site.authority }];
    },
  },
  {
    method: 'GET',
    path: '/nodes/{node}/query-url-metadata',
    params: { url: 'string', 'verify-certificates': 'flag?' },
    run: ({ site, params }) => {
      const { size } = serverAnswer(site, params.text('url'));
      return { filename: imageFilename(params.text('url')), size, mimetype: 'application/octet-stream' };
    },
  },
];
