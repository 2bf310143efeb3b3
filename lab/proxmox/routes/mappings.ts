import type { Route } from '../http/router.js';

export const mappingRoutes: Route[] = [
  {
    method: 'GET',
    path: '/cluster/mapping/pci',
    params: { 'check-node': 'string?' },
    run: ({ site, params }) => {
      const host = params.optional('check-node');
      if (host !== undefined) site.hosts.reach(host);
      // The lab maps only devices that exist, so no check finds an error.
      return site.mappings.all().map((mapping) => ({ ...mapping, type: 'pci', ...(host && { checks: [] }) }));
    },
  },
  namedMappings('usb', 'id=10c4:ea60'),
  namedMappings('dir', 'path=/srv'),
];

function namedMappings(type: 'usb' | 'dir', device: string): Route {
  return {
    method: 'GET',
    path: `/cluster/mapping/${type}`,
    params: {},
    run: ({ site }) => {
      const entries = site.hosts.all().flatMap((host) => (host[type] ?? []).map((id) => ({ id, host: host.name })));
      const mapOf = (id: string): string[] =>
        entries.filter((one) => one.id === id).map(({ host }) => `${device},node=${host}`);
      return [...new Set(entries.map(({ id }) => id))].map((id) => ({ id, type, map: mapOf(id) }));
    },
  };
}
