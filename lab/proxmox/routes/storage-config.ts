import type { ProxmoxStorage } from '../../world/inventory.js';
import { refusal } from '../errors.js';
import type { Params } from '../http/params.js';
import type { Call, Route } from '../http/router.js';
import { splitList } from '../property-string.js';

const OPTIONS = { content: 'string?', nodes: 'string?', disable: 'flag?', sparse: 'flag?' } as const;

/** Datacenter, Storage. These calls only edit storage.cfg: no volume is touched, and no VM is asked. */
export const storageConfigRoutes: Route[] = [
  {
    method: 'GET',
    path: '/storage',
    params: { type: 'string?' },
    run: ({ site }) => site.world.inventory.storages.map(rowOf),
  },
  {
    method: 'GET',
    path: '/storage/{storage}',
    params: {},
    run: ({ site, vars }) => rowOf(site.volumes.storage(vars.storage!)),
  },
  {
    method: 'POST',
    path: '/storage',
    params: {
      storage: 'string',
      type: { enum: ['rbd', 'dir', 'lvmthin', 'zfspool'] },
      shared: 'flag?',
      pool: 'string?',
      ...OPTIONS,
    },
    run: add,
  },
  {
    method: 'PUT',
    path: '/storage/{storage}',
    params: { ...OPTIONS, delete: 'string?', digest: 'string?' },
    run: ({ site, vars, params }) => change(site.volumes.storage(vars.storage!), params),
  },
  {
    method: 'DELETE',
    path: '/storage/{storage}',
    params: {},
    run: ({ site, vars }) => {
      const { inventory } = site.world;
      const storage = site.volumes.storage(vars.storage!);
      inventory.storages = inventory.storages.filter((other) => other !== storage);
    },
  },
];

function rowOf({ name, type, content, shared, hosts, disabled, sparse }: ProxmoxStorage): object {
  return {
    storage: name,
    type,
    content: content.join(','),
    ...(shared && { shared: 1 }),
    ...(hosts && { nodes: hosts.join(',') }),
    ...(disabled && { disable: 1 }),
    ...(sparse !== undefined && { sparse: Number(sparse) }),
  };
}

/** A storage that gets the name of a removed one has its volumes again. */
function add({ site, params }: Call): void {
  const { inventory } = site.world;
  const [name, type] = [params.text('storage'), (params.optional('type') ?? 'dir') as ProxmoxStorage['type']];
  if (inventory.storages.some((other) => other.name === name))
    throw refusal(`create storage failed: storage ID '${name}' already defined`);
  const shared = type === 'rbd' || params.flag('shared');
  const storage: ProxmoxStorage = { name, type, shared, content: ['images'], capacity: 2 ** 42 };
  change(storage, params);
  inventory.storages = [...inventory.storages, storage];
}

function change(storage: ProxmoxStorage, params: Params): void {
  const removed = splitList(params.text('delete'));
  const [content, nodes] = [params.optional('content'), params.optional('nodes')];
  if (params.optional('sparse') !== undefined) {
    if (storage.type !== 'zfspool') throw refusal("unexpected property 'sparse'");
    storage.sparse = params.flag('sparse');
  } else if (removed.includes('sparse')) delete storage.sparse;
  if (content !== undefined) storage.content = splitList(content) as ProxmoxStorage['content'];
  if (nodes === '' || removed.includes('nodes')) delete storage.hosts;
  else if (nodes !== undefined) storage.hosts = splitList(nodes);
  if (params.flag('disable')) storage.disabled = true;
  else if (params.optional('disable') !== undefined || removed.includes('disable')) delete storage.disabled;
}
