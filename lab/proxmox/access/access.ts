import type { Faults } from '../../world/faults.js';
import type { ProxmoxRelease } from '../../world/inventory.js';
import { PveError, refusal } from '../errors.js';
import { DOCUMENTED, knownTo8, PRIVILEGES } from './privileges.js';

/** One line of the access control list. */
export interface AclEntry {
  path: string;
  type: 'user' | 'group' | 'token';
  ugid: string;
  roleid: string;
  propagate: 0 | 1;
}

/** Privileges by name; 1 means that they also apply below the path. */
export type Permissions = Record<string, 0 | 1>;

/** The user and role that the documentation creates. */
const USER = 'prox-ops@pve';
const ROLE = 'ProxOps';

const TOP_LEVEL = ['/', '/access', '/access/groups', '/nodes', '/pool', '/sdn', '/storage', '/vms'];

/** Access control. Tokens have the privileges of their user (`--privsep 0`); groups are not resolved. */
export class Access {
  readonly roles = new Map<string, readonly string[]>([
    ['Administrator', PRIVILEGES],
    ['NoAccess', []],
    ['PVEAuditor', PRIVILEGES.filter((name) => name.endsWith('.Audit'))],
    [ROLE, DOCUMENTED],
  ]);
  entries: AclEntry[] = [{ path: '/', type: 'user', ugid: USER, roleid: ROLE, propagate: 1 }];

  constructor(
    private readonly faults: Faults,
    private readonly release: ProxmoxRelease = '9.3',
  ) {
    if (release !== '8.4') return;
    for (const [name, privileges] of this.roles)
      this.roles.set(name, [...knownTo8(privileges), ...(name === 'Administrator' ? ['VM.Monitor'] : [])]);
  }

  /** Effective privileges of a token on a path. As in Proxmox, an entry further down replaces inherited ones. */
  permissions(token: string, path: string): Permissions {
    const user = token.split('!')[0]!;
    if (user === 'root@pam') return Object.fromEntries(this.roles.get('Administrator')!.map((name) => [name, 1]));
    let effective: AclEntry[] = [];
    for (const above of pathsTo(path)) {
      const here = this.entries.filter(
        (entry) => entry.path === above && entry.ugid === user && (above === path || entry.propagate === 1),
      );
      if (here.length > 0) effective = here;
    }
    if (effective.some(({ roleid }) => roleid === 'NoAccess')) return {};
    const granted: Permissions = {};
    for (const { roleid, propagate } of effective)
      for (const name of this.roles.get(roleid) ?? [])
        if (!this.faults.has('privilege-missing', name)) granted[name] = propagate || (granted[name] ?? 0);
    return granted;
  }

  /** The answer of `access/permissions` without a path: the top-level paths and those in the access control list. */
  all(token: string): Record<string, Permissions> {
    const paths = new Set([...TOP_LEVEL, ...this.entries.map(({ path }) => path)]);
    const found = [...paths].map((path) => [path, this.permissions(token, path)] as const);
    return Object.fromEntries(found.filter(([, permissions]) => Object.keys(permissions).length > 0));
  }

  /** @param needed `/path Privilege`, or `/path One|Other` when either is enough. */
  may(token: string, needed: string): boolean {
    const [path, privileges] = needed.split(' ') as [string, string];
    const granted = this.permissions(token, path);
    return privileges.split('|').some((name) => granted[name] !== undefined);
  }

  /** @throws PveError 403, worded as in Proxmox. */
  demand(token: string, neededIn9: string): void {
    const needed =
      this.release !== '8.4'
        ? neededIn9
        : neededIn9
            .replace(/VM\.GuestAgent.*/, 'VM.Monitor')
            .replace(/.* VM\.Replicate$/, '/storage Datastore.Allocate');
    if (!this.may(token, needed)) throw new PveError(403, `Permission check failed (${needed.replace(' ', ', ')})`);
  }

  /** Whether a token may change access to a path. A token that may allocate a VM may do so for that VM. */
  mayModify(token: string, path: string): boolean {
    return this.may(token, `${path} ${modifiers(path)}`);
  }

  demandModify(token: string, path: string): void {
    this.demand(token, `${path} ${modifiers(path)}`);
  }

  /** Adds or removes an entry. @throws PveError when a token without Permissions.Modify grants more than it has. */
  change(token: string, entry: AclEntry, remove: boolean): void {
    const role = this.roles.get(entry.roleid);
    if (!role) throw refusal(`ACL update failed: role '${entry.roleid}' does not exist`);
    const own = this.permissions(token, entry.path);
    const more = role.some((name) => own[name] === undefined) || entry.roleid === 'NoAccess';
    if (own['Permissions.Modify'] === undefined && more) {
      const superset = entry.roleid === 'NoAccess' ? '' : ' or superset of privileges.';
      const why = `Cannot ${remove ? 'remove' : 'add'} role '${entry.roleid}' - requires 'Permissions.Modify'${superset}`;
      throw refusal(`ACL update failed: 400 Parameter verification failed.\nrole: ${why}`);
    }
    const same = (other: AclEntry): boolean =>
      other.path === entry.path && other.ugid === entry.ugid && other.roleid === entry.roleid;
    this.entries = [...this.entries.filter((other) => !same(other)), ...(remove ? [] : [entry])];
  }

  /** Proxmox does this for every destroyed VM, with or without purge. */
  forgetVm(vmid: number): void {
    this.entries = this.entries.filter(({ path }) => path !== `/vms/${vmid}`);
  }
}

function modifiers(path: string): string {
  if (/^\/vms\/./.test(path)) return 'Permissions.Modify|VM.Allocate';
  if (/^\/storage\/./.test(path)) return 'Permissions.Modify|Datastore.Allocate';
  return /^\/pool\/./.test(path) ? 'Permissions.Modify|Pool.Allocate' : 'Permissions.Modify';
}

/** `/`, `/vms`, `/vms/8001`. */
function pathsTo(path: string): string[] {
  const parts = path.split('/').filter((part) => part !== '');
  return ['/', ...parts.map((_, index) => `/${parts.slice(0, index + 1).join('/')}`)];
}
