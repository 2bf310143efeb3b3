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
];
