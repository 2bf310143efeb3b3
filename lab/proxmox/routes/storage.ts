import { downloadUrl } from '../downloads.js';
import { badParameters, refusal } from '../errors.js';
import type { Call, Route } from '../http/router.js';
import { splitList } from '../property-string.js';
import { storageStatus, unusableStorage, volumeRow } from '../reports.js';
import { announceDeletion } from '../vm/further-disks.js';
import { listsContent, volumeTypeOf } from '../volumes.js';

const AT = '/nodes/{node}/storage/{storage}';

export const storageRoutes: Route[] = [
  {
    method: 'GET',
    path: '/nodes/{node}/storage',
    params: { storage: 'string?', content: 'string?', target: 'string?', enabled: 'flag?', format: 'flag?' },
    run: ({ site, vars, params }) => {
      const wanted = splitList(params.text('content'));
      const usable = site.volumes.on(vars.node!);
      return (wanted.length > 0 || params.flag('enabled') ? usable : site.world.inventory.storages)
        .filter(({ name }) => [undefined, name].includes(params.optional('storage')))
        .filter((one) => wanted.length === 0 || wanted.some((type) => listsContent(one, type)))
        .map((one) => ({
          storage: one.name,
          ...(usable.includes(one) ? storageStatus(site, one.name, vars.node!) : unusableStorage(one)),
        }));
    },
  },
  {
    method: 'GET',
    path: `${AT}/status`,
    params: {},
    run: ({ site, vars }) => storageStatus(site, vars.storage!, vars.node!),
  },
  {
    method: 'GET',
    path: `${AT}/content`,
    params: { content: 'string?', vmid: 'integer?' },
    run: ({ site, vars, params, user }) =>
      site.volumes
        .list(site.volumes.activate(vars.storage!, vars.node!).name, vars.node!)
        .filter(({ type }) => listsContent(site.volumes.storage(vars.storage!), type))
        .filter((volume) =>
          [undefined, volume.type, volumeTypeOf(volume)].some((type) => type === params.optional('content')),
        )
        .filter(({ volid }) => !isHiddenSnippet({ site, user }, volid))
        .filter(({ owner, backup }) => [undefined, owner ?? backup?.vmid].includes(params.number('vmid')))
        .map((volume) => volumeRow(site, volume)),
  },
  {
    method: 'POST',
    path: `${AT}/content`,
    params: { vmid: 'integer', filename: 'string', size: 'string', format: 'string?' },
    run: allocate,
  },
  {
    method: 'GET',
    path: `${AT}/content/{volume*}`,
    params: {},
    run: (call) => {
      if (isHiddenSnippet(call, volidOf(call)))
        throw refusal(`cannot access snippet '${volidOf(call)}' for non-snippet use case`);
      const { format, bytes, type, name } = call.site.volumes.get(volidOf(call), call.vars.node!);
      const group = call.site.volumes.storage(call.vars.storage!).type === 'lvmthin' ? 'pve' : call.vars.storage;
      const path = type === 'images' ? `/dev/${group}/${name}` : `/var/lib/vz/${name}`;
      return { path, size: bytes, used: bytes, format };
    },
  },
  {
    method: 'DELETE',
    path: `${AT}/content/{volume*}`,
    params: { delay: 'integer?' },
    run: deleteVolume,
  },
  {
    method: 'POST',
    path: `${AT}/download-url`,
    params: {
      url: 'string',
      content: 'string',
      filename: 'string',
      checksum: 'string?',
      'checksum-algorithm': 'string?',
      compression: { enum: ['gz', 'lzo', 'zst', 'bz2'] },
      'verify-certificates': 'flag?',
    },
    run: ({ site, vars, params, user }) => {
      const [url, content, filename] = [params.text('url'), params.text('content'), params.text('filename')];
      const order = { storage: vars.storage!, host: vars.node!, url, content, filename, ...params.pick('compression') };
      return downloadUrl(site, order, user);
    },
  },
];

/** Snippets may contain secrets, so Datastore.Audit does not show them. */
function isHiddenSnippet({ site, user }: Pick<Call, 'site' | 'user'>, volid: string): boolean {
  const [storage, name = ''] = volid.split(':');
  return name.startsWith('snippets/') && !site.access.may(user, `/storage/${storage} Datastore.Allocate`);
}

const UNITS: Record<string, number> = { '': 2 ** 10, M: 2 ** 20, G: 2 ** 30 };

/** Creates an image that no VM uses yet. Its name begins with its owner's id. */
function allocate({ site, vars, params }: Call): string {
  const { storage = '', node: host = '' } = vars;
  const [, count, unit = ''] = /^(\d+)([MG]?)$/.exec(params.text('size')) ?? [];
  if (count === undefined) throw badParameters({ size: 'value does not match the regex pattern' });
  const [filename, vmid] = [params.text('filename'), params.number('vmid')!];
  const name = filename.replace(/\.(raw|qcow2|vmdk)$/, '');
  const prefix = `vm-${vmid}-`;
  if (!name.startsWith(prefix)) throw refusal(`illegal name '${filename}' - should be 'vm-${vmid}-*'`);
  const order = { storage, host, vmid, bytes: Number(count) * UNITS[unit]!, suffix: name.slice(prefix.length) };
  return site.volumes.allocate(order).volid;
}

/** The volume may be named with or without its storage. */
function volidOf({ vars }: Call): string {
  const volume = vars.volume!;
  if (!volume.includes(':')) return `${vars.storage}:${volume}`;
  const [storage] = volume.split(':');
  if (storage !== vars.storage) throw refusal(`storage ID mismatch (${storage} != ${vars.storage})`);
  return volume;
}

/**
 * As in Proxmox: deleting a missing file succeeds, deleting a missing image fails; and block storage refuses to delete
 * an image that a running VM uses, a directory doesn't.
 */
function deleteVolume(call: Call): string {
  const { site, vars, user } = call;
  const volid = volidOf(call);
  const storage = site.volumes.activate(vars.storage!, vars.node!);
  const owner = site.volumes.find(volid, vars.node!)?.owner;
  const id = `${owner === undefined ? '' : `${owner}@`}${storage.name}`;
  return site.tasks.fork({ node: vars.node!, type: 'imgdel', id, user }, (task) => {
    const volume = site.volumes.find(volid, vars.node!);
    if (volume) site.removeVolume(volume);
    else if (storage.type === 'dir') task.log(`disk image '${volid}' does not exist`);
    else site.volumes.get(volid, vars.node!);
    if (volume) announceDeletion(site, volume, user);
    task.log(`Removed volume '${volid}'`);
  });
}
