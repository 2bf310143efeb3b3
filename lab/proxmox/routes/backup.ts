import { Params } from '../http/params.js';
import type { Call, Route } from '../http/router.js';
import { dumpVm, restoreArchive } from '../vm/backup.js';

export const backupRoutes: Route[] = [
  {
    method: 'POST',
    path: '/nodes/{node}/vzdump',
    params: {
      vmid: 'integer',
      storage: 'string?',
      mode: { enum: ['snapshot', 'suspend', 'stop'] },
      compress: 'string?',
      remove: 'flag?',
    },
    run: ({ site, vars, params, user }) =>
      dumpVm(site, site.vms.get(params.number('vmid')!, vars.node!), params.optional('storage') ?? 'local', user),
  },
];

/** The call that creates a VM restores one when it names an archive. */
export function restore({ site, vars, params: { raw }, user }: Call): string {
  const params = Params.checked(raw, {
    vmid: 'integer',
    archive: 'string',
    storage: 'string?',
    force: 'flag?',
    unique: 'flag?',
    start: 'flag?',
    ...(site.world.inventory.release !== '8.4' && { 'allow-identity-mismatch': 'flag?' }),
  });
  const flags = {
    force: params.flag('force'),
    unique: params.flag('unique'),
    start: params.flag('start'),
    allowIdentityMismatch: params.flag('allow-identity-mismatch'),
  };
  const order = { vmid: params.number('vmid')!, host: vars.node!, ...params.pick('storage'), ...flags };
  return restoreArchive(site, params.text('archive'), order, user);
}
