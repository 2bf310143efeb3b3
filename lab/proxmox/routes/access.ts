import type { AclEntry } from '../access/access.js';
import { badParameters } from '../errors.js';
import type { Call, Route } from '../http/router.js';
import { splitList } from '../property-string.js';

/** Privileges and the access control list. */
export const accessRoutes: Route[] = [
  {
    method: 'GET',
    path: '/access/permissions',
    params: { path: 'string?', userid: 'string?' },
    run: ({ site, user, params }) => {
      const [who, path] = [params.optional('userid') ?? user, params.optional('path')];
      return path === undefined ? site.access.all(who) : { [path]: site.access.permissions(who, path) };
    },
  },
  {
    method: 'GET',
    path: '/access/acl',
    params: {},
    run: ({ site: { access }, user }) =>
      access.entries.filter(({ path }) => access.may(user, '/access Sys.Audit') || access.mayModify(user, path)),
  },
  {
    method: 'PUT',
    path: '/access/acl',
    params: {
      path: 'string',
      roles: 'string',
      users: 'string?',
      groups: 'string?',
      tokens: 'string?',
      propagate: 'flag?',
      delete: 'flag?',
    },
    run: changeAcl,
  },
];

function changeAcl({ site, user, params }: Call): void {
  const path = params.text('path');
  site.access.demandModify(user, path);
  const named = (['user', 'group', 'token'] as const).flatMap((type) =>
    splitList(params.text(`${type}s`)).map((ugid) => ({ type, ugid })),
  );
  if (named.length === 0) throw badParameters({ users: "either 'users', 'groups' or 'tokens' is required." });
  const propagate = params.optional('propagate') === undefined || params.flag('propagate') ? 1 : 0;
  for (const roleid of splitList(params.text('roles')))
    for (const who of named) {
      const entry: AclEntry = { path, ...who, roleid, propagate };
      site.access.change(user, entry, params.flag('delete'));
    }
}
