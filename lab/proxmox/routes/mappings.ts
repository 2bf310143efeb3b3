import type { Route } from '../http/router.js';
import type { MappingKind } from '../mappings.js';
import { parseProperties } from '../property-string.js';
import type { Site } from '../site.js';

interface Mapping {
  id: string;
  map: string[];
}

export const mappingRoutes: Route[] = [
  listing('pci', (site) => site.mappings.all()),
  listing('usb', (site) => namedMappings(site, 'usb', 'id=10c4:ea60')),
  listing('dir', (site) => namedMappings(site, 'dir', 'path=/srv')),
  {
    method: 'DELETE',
    path: '/cluster/mapping/{type}/{id}',
    params: {},
    run: ({ site, vars: { type, id = '' } }) => {
      if (type !== 'usb' && type !== 'dir') return site.mappings.remove(id);
      for (const host of site.hosts.all()) host[type] = (host[type] ?? []).filter((other) => other !== id);
    },
  },
];

function listing(type: MappingKind, mappingsOf: (site: Site) => Mapping[]): Route {
  return {
    method: 'GET',
    path: `/cluster/mapping/${type}`,
    params: { 'check-node': 'string?' },
    run: ({ site, params }) => {
      const host = params.optional('check-node');
      if (host !== undefined) site.hosts.reach(host);
      return mappingsOf(site).map((mapping) => ({
        ...mapping,
        type,
        ...(host && { [type === 'usb' ? 'errors' : 'checks']: check(site, host, type, mapping) }),
      }));
    },
  };
}

function check(site: Site, host: string, type: MappingKind, { id, map }: Mapping): object[] {
  if (!map.some((device) => parseProperties(device, 'id').node === host))
    return [{ severity: 'warning', message: `No mapping for node ${host}.` }];
  const problem = site.absentDevices.problem(host, type, id);
  return problem === undefined ? [] : [{ severity: 'error', message: `Invalid configuration: ${problem}\n` }];
}

function namedMappings(site: Site, type: 'usb' | 'dir', device: string): Mapping[] {
  const entries = site.hosts.all().flatMap((host) => (host[type] ?? []).map((id) => ({ id, host: host.name })));
  const mapOf = (id: string): string[] =>
    entries.filter((one) => one.id === id).map(({ host }) => `${device},node=${host}`);
  return [...new Set(entries.map(({ id }) => id))].map((id) => ({ id, map: mapOf(id) }));
}
