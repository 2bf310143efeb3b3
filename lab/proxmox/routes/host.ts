import { badParameters } from '../errors.js';
import type { Route } from '../http/router.js';
import { bootHost, killHost } from '../lost-host.js';

/** What an owner changes on a host. A bridge changes at once here, and in Proxmox when the change is applied. */
export const hostRoutes: Route[] = [
  {
    method: 'POST',
    path: '/nodes/{node}/status',
    params: { command: { enum: ['reboot', 'shutdown'] } },
    run: ({ site, vars, params }) => {
      killHost(site, vars.node!);
      if (params.text('command') === 'reboot') bootHost(site, vars.node!);
    },
  },
  {
    method: 'POST',
    path: '/nodes/{node}/network',
    params: { iface: 'string', type: { enum: ['bridge'] }, autostart: 'flag?' },
    run: ({ site, vars, params }) => {
      const host = site.hosts.reach(vars.node!);
      if (host.bridges.includes(params.text('iface'))) throw badParameters({ iface: 'interface already exists' });
      host.bridges = [...host.bridges, params.text('iface')];
    },
  },
  {
    method: 'DELETE',
    path: '/nodes/{node}/network/{iface}',
    params: {},
    run: ({ site, vars }) => {
      const host = site.hosts.reach(vars.node!);
      if (!host.bridges.includes(vars.iface!)) throw badParameters({ iface: 'interface does not exist' });
      host.bridges = host.bridges.filter((name) => name !== vars.iface);
    },
  },
  {
    method: 'PUT',
    path: '/nodes/{node}/network',
    params: {},
    run: ({ site, vars, user }) =>
      site.tasks.fork({ node: vars.node!, type: 'srvreload', id: 'networking', user }, () => undefined),
  },
];
