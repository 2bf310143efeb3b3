import type { ProxmoxClient } from '../../../clients/proxmox/client.js';
import { namesSdnSet, readFirewall } from '../../../clients/proxmox/firewall.js';
import type { ProxmoxSite } from '../../../clients/proxmox/inventory.js';
import type { GuestPlace, Reader } from '../../../clients/proxmox/reads.js';
import type { NeededPrivilege } from '../../../runtime/contract/contract.js';
import type { NodeChange } from '../../request.js';
import { ignoreProxmoxError } from '../storage/dataDisks.js';
import type { Memberships } from '../../../clients/proxmox/memberships.js';
import { ProxmoxError } from '../../../clients/proxmox/request.js';
import { type Finding, findingsAbout } from '../../../runtime/findings/finding.js';
import { named } from '../../../runtime/words.js';
import { person } from '../../../runtime/findings/ways.js';

const { blocker, warning } = findingsAbout('proxmox');

/** Privileges by path. 1: the privilege also applies below the path. */
type Permissions = Record<string, Record<string, 0 | 1> | undefined>;

/** The role's name in the documentation. */
const ROLE = 'ProxOps';
/** Proxmox lists each of these paths on which the token has a privilege. When one is missing, it has none there. */
const TOP_LEVEL = ['/', '/nodes', '/pool', '/sdn', '/storage', '/vms'];

export function privilegesOn(path: string, privileges: string): NeededPrivilege[] {
  return privileges.split(' ').map((privilege) => ({ path, privilege }));
}

/** Privileges to remove a VM from HA, replication and its pool, and to add its replacement to them. */
export function membershipNeeds(vmId: number, { ha, replication, pool }: Memberships, version = ''): NeededPrivilege[] {
  // VM.Replicate came with Proxmox VE 9.
  const replicate = version.startsWith('8.')
    ? privilegesOn('/storage', 'Datastore.Allocate')
    : privilegesOn(`/vms/${vmId}`, 'VM.Replicate');
  return [
    ...(ha ? privilegesOn('/', 'Sys.Console') : []),
    ...(replication ? replicate : []),
    ...(pool === undefined ? [] : privilegesOn(`/pool/${pool}`, 'Pool.Allocate')),
  ];
}

/**
 * Without Permissions.Modify, Proxmox lets a token grant only roles whose privileges it has itself, and never NoAccess. A
 * lost NoAccess opens the VM to everyone with a role on all VMs, so it blocks.
 */
export function lostAccess(
  { id, granted, memberships }: TokenAccess,
  { name, vmId }: { name: string; vmId: number },
): Finding[] {
  // The entries of the VM itself do not count: Proxmox deletes them with it.
  const { names } = effective({ ...granted, [`/vms/${vmId}`]: undefined }, `/vms/${vmId}`);
  if (names.includes('Permissions.Modify')) return [];
  return (memberships.get(vmId)?.access ?? []).map(({ ugid, roleid }) =>
    (roleid === 'NoAccess' ? blocker : warning)('vm-role-lost', {
      node: name,
      object: `role ${roleid} of ${ugid} on VM ${vmId}`,
      message: `${ugid} may lose the role ${roleid} on the VM of ${name}, because the API token ${id} needs Permissions.Modify to grant most roles again.`,
      next: person(
        `On a Proxmox host: pveum role add ${ROLE}Access --privs Permissions.Modify && ` +
          `pveum acl modify /vms --users ${id.split('!')[0] ?? ''} --tokens '${id}' --roles ${ROLE},${ROLE}Access`,
      ),
    }),
  );
}

/** A token's privileges, and the HA, replication and pool entries of the VMs. */
export interface TokenAccess {
  /** USER@REALM!ID */
  id: string;
  granted: Permissions;
  memberships: Map<number, Memberships>;
  /** The version of Proxmox VE, which decides what some privileges are called. */
  version?: string;
}

/** One blocker for each path that lacks privileges. */
export function missingPrivileges(
  { id, granted }: Pick<TokenAccess, 'id' | 'granted'>,
  needed: NeededPrivilege[],
): Finding[] {
  const missing = new Map<string, Set<string>>();
  for (const { path, privilege } of needed) {
    const { place, names } = effective(granted, path);
    if (!names.includes(privilege)) missing.set(place, (missing.get(place) ?? new Set()).add(privilege));
  }
  return [...missing].map(([place, names]) =>
    blocker('privileges-missing', {
      object: `privileges of the API token ${id} on ${place}`,
      expected: [...names].sort().join(', '),
      message: `Proxmox would refuse requests of prox-ops, because the API token ${id} lacks ${named([...names].sort(), Infinity)} on the path ${place}.`,
      next: person(
        `On a Proxmox host: pveum role add ${ROLE} 2> /dev/null; pveum role modify ${ROLE} --append 1 --privs "${[...names].sort().join(' ')}" && ` +
          `pveum acl modify ${place} --users ${id.split('!')[0] ?? ''} --tokens '${id}' --roles ${ROLE}`,
      ),
    }),
  );
}

/**
 * The privileges on a path, and the path that grants them. An entry on a lower path replaces all inherited privileges.
 */
function effective(granted: Permissions, path: string): { place: string; names: string[] } {
  for (let place = path; ; place = place.slice(0, place.lastIndexOf('/')) || '/') {
    const here = granted[place];
    if (!here && !TOP_LEVEL.includes(place)) continue;
    const names = Object.entries(here ?? {}).filter(([, propagated]) => place === path || propagated === 1);
    return { place, names: names.map(([name]) => name) };
  }
}

/** @throws ProxmoxError when Proxmox does not answer. */
export async function readAccess(
  proxmox: Pick<ProxmoxClient, 'get' | 'memberships'>,
  token: string,
  vmIds: number[],
): Promise<TokenAccess> {
  const [{ version }, granted, memberships] = await Promise.all([
    proxmox.get<{ version: string }>('/version'),
    proxmox.get<Permissions>('/access/permissions'),
    proxmox.memberships.readAll(vmIds).catch((error: unknown) => {
      // The token lacks Sys.Audit. `missingPrivileges` reports that.
      if (error instanceof ProxmoxError && error.status === 403) return new Map<number, Memberships>();
      throw error;
    }),
  ]);
  return { id: token.split('=')[0] ?? '', granted, memberships, version };
}

/** Whether Proxmox can delete these VMs, and the token can give their successors the same memberships. */
export function membershipFindings(
  token: TokenAccess,
  changes: Pick<NodeChange, 'name' | 'vmId' | 'action'>[],
  site: ProxmoxSite | undefined,
): Finding[] {
  const needed = changes.flatMap(({ vmId }) => membershipNeeds(vmId, token.memberships.get(vmId) ?? {}, token.version));
  return [
    ...missingPrivileges(token, needed),
    ...changes.filter(({ action }) => action !== 'remove').flatMap((node) => lostAccess(token, node)),
    ...changes.flatMap(({ name, vmId }) =>
      site ? offlineTargets(name, vmId, token.memberships.get(vmId) ?? {}, site.hosts) : [],
    ),
  ];
}

/** A replicated VM is deleted only after Proxmox has deleted its copies, for which it needs the target host. */
export function offlineTargets(
  node: string,
  vmId: number,
  { replication = [] }: Memberships,
  hosts: ProxmoxSite['hosts'],
): Finding[] {
  return replication
    .filter(({ target }) => !hosts.some(({ name, online }) => name === target && online))
    .map(({ id, target }) =>
      blocker('replication-target-offline', {
        node,
        object: `replication job ${id}`,
        message: `The VM of ${node} cannot be deleted while ${target} is offline, because Proxmox must first delete the disks of the replication job ${id} there.`,
        next: person(`Start ${target}. ${withoutTarget(vmId)}`),
      }),
    );
}

/** What to do about a replication job whose copies Proxmox cannot delete. */
export function withoutTarget(vmId: number): string {
  return `If the target host never returns, remove the job: pvesr delete ${vmId}-NUMBER --force`;
}

/** Proxmox creates a rule with an IP set of SDN only for a token that may read SDN. */
export async function firewallNeeds(api: Reader, vms: GuestPlace[]): Promise<NeededPrivilege[]> {
  const needsSdn = async (vm: GuestPlace): Promise<boolean> => {
    const firewall = await readFirewall(api, vm);
    return firewall !== undefined && namesSdnSet(api, vm, firewall);
  };
  const found = await Promise.all(vms.map((vm) => needsSdn(vm).catch(ignoreProxmoxError)));
  return found.includes(true) ? privilegesOn('/sdn', 'SDN.Audit') : [];
}
