import { badParameters } from '../errors.js';
import type { Call, Route } from '../http/router.js';
import { vmOf } from '../http/router.js';
import { noteLacks, partsOfClone } from '../parts.js';
import { vmRow } from '../reports.js';
import { cloneVm } from '../vm/clone.js';
import { createVm, readCreate } from '../vm/create.js';
import { destroyVm } from '../vm/destroy.js';
import { moveDisk, resizeDisk } from '../vm/disks.js';
import { migrateVm } from '../vm/migrate.js';
import { dnsName } from '../vm/options.js';
import { reassignDisk } from '../vm/reassign.js';
import { makeTemplate } from '../vm/template.js';
import { restore } from './backup.js';

const VM = '/nodes/{node}/qemu/{vmid}';

/** VMs as a whole: list, create, clone, convert, migrate, delete. */
export const qemuRoutes: Route[] = [
  {
    method: 'GET',
    path: '/nodes/{node}/qemu',
    params: { full: 'flag?' },
    run: ({ site, vars }) => site.vms.on(vars.node!).map((vm) => vmRow(site, vm)),
  },
  {
    method: 'POST',
    path: '/nodes/{node}/qemu',
    run: (call) =>
      call.params.optional('archive') === undefined
        ? createVm(call.site, readCreate(call.vars.node!, call.params.raw), call.user)
        : restore(call),
  },
  {
    method: 'DELETE',
    path: VM,
    params: { purge: 'flag?', 'destroy-unreferenced-disks': 'flag?', skiplock: 'flag?' },
    run: (call) => {
      const unreferenced = call.params.flag('destroy-unreferenced-disks');
      return destroyVm(call.site, vmOf(call), { unreferenced, purge: call.params.flag('purge') }, call.user);
    },
  },
  {
    method: 'POST',
    path: `${VM}/clone`,
    params: {
      newid: 'integer',
      name: dnsName,
      description: 'string?',
      pool: 'string?',
      full: 'flag?',
      storage: 'string?',
      target: 'string?',
      format: 'string?',
      bwlimit: 'integer?',
    },
    run: clone,
  },
  {
    method: 'POST',
    path: `${VM}/template`,
    params: { disk: 'string?' },
    run: (call) => makeTemplate(call.site, vmOf(call), call.user),
  },
  {
    method: 'POST',
    path: `${VM}/migrate`,
    params: {
      target: 'string',
      online: 'flag?',
      force: 'flag?',
      'with-local-disks': 'flag?',
      targetstorage: 'string?',
      bwlimit: 'integer?',
    },
    run: migrate,
  },
  {
    method: 'PUT',
    path: `${VM}/resize`,
    params: { disk: 'string', size: 'string', digest: 'string?', skiplock: 'flag?' },
    run: (call) => resizeDisk(call.site, vmOf(call), call.params.text('disk'), call.params.text('size'), call.user),
  },
  {
    method: 'POST',
    path: `${VM}/move_disk`,
    params: {
      disk: 'string',
      storage: 'string?',
      'target-vmid': 'integer?',
      'target-disk': 'string?',
      delete: 'flag?',
      format: 'string?',
      digest: 'string?',
      bwlimit: 'integer?',
    },
    run: move,
  },
];

function clone(call: Call): string {
  const { site, params, vars, user } = call;
  const target = params.optional('target');
  const made = { vmid: params.number('newid')!, name: params.text('name') };
  noteLacks(site, made, partsOfClone(site, Number(vars.vmid), vars.node!, params.optional('storage')));
  return cloneVm(
    site,
    vmOf(call),
    {
      newid: params.number('newid')!,
      ...params.pick('name'),
      ...params.pick('description'),
      ...params.pick('pool'),
      ...params.pick('storage'),
      ...(target === undefined || target === vars.node ? {} : { target }),
      ...(params.optional('full') === undefined ? {} : { full: params.flag('full') }),
    },
    user,
  );
}

/** Moves a disk to another storage or to another VM. */
function move(call: Call): string {
  const { site, params, user } = call;
  const disk = params.text('disk');
  const [storage, target] = [params.optional('storage'), params.number('target-vmid')];
  if ((storage === undefined) === (target === undefined)) {
    const problem =
      storage === undefined
        ? "both 'storage' and 'target-vmid' missing, either needs to be set"
        : "either set 'storage' or 'target-vmid', but not both";
    throw badParameters({ 'target-vmid': problem, storage: problem });
  }
  if (storage !== undefined)
    return moveDisk(site, vmOf(call), { disk, storage, removeOriginal: params.flag('delete') }, user);
  const targetDisk = params.optional('target-disk');
  const order = { disk, target: target!, ...(targetDisk === undefined ? {} : { targetDisk }) };
  return reassignDisk(site, vmOf(call), order, user);
}

function migrate(call: Call): string {
  const { site, params, user } = call;
  const targetStorage = params.optional('targetstorage');
  return migrateVm(
    site,
    vmOf(call),
    {
      target: params.text('target'),
      online: params.flag('online'),
      withLocalDisks: params.flag('with-local-disks'),
      ...(targetStorage === undefined ? {} : { targetStorage }),
    },
    user,
  );
}
