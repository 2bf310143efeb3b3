import type { ProxmoxClient } from '@prox-ops/operations/clients/proxmox/client';
import { ProxmoxError } from '@prox-ops/operations/clients/proxmox/request';
import semver from 'semver';
import { missingPrivileges, privilegesOn } from '@prox-ops/operations/preflight/rules/proxmox/privileges';
import { readTokenAccess } from '../../plan/privileges';
import { findingLines } from '../../show/findings';
import { Blocked } from '../../run/exit';

/** The first release that downloads disk images to a storage with the content type `import`. */
const OLDEST_PROXMOX = '8.4';

/** The privileges that every release knows. */
const ROLE =
  'VM.Allocate VM.Audit VM.Clone VM.Config.CDROM VM.Config.CPU VM.Config.Cloudinit VM.Config.Disk VM.Config.HWType ' +
  'VM.Config.Memory VM.Config.Network VM.Config.Options VM.Migrate VM.PowerMgmt Datastore.Allocate ' +
  'Datastore.AllocateSpace Datastore.AllocateTemplate Datastore.Audit Pool.Audit SDN.Use Sys.Audit Sys.Modify Mapping.Use';

/**
 * The commands that create an API token. The last one prints it. Proxmox shows its release only to a token, so they must
 * work on every release. On 8, reading the guest agent needs VM.Monitor, which also runs commands in guests: the role lacks it.
 */
export const CREATE_TOKEN = `pveum role add ProxOps --privs "${ROLE}"
pveversion | grep -q manager/8 || pveum role modify ProxOps --append 1 --privs VM.GuestAgent.Audit
pveum user add prox-ops@pve
pveum acl modify / --users prox-ops@pve --roles ProxOps
pveum user token add prox-ops@pve prox-ops --privsep 0`;

/** Without these, Proxmox hides what a proposal needs to know. */
const READ = [
  ...privilegesOn('/', 'Sys.Audit'),
  ...privilegesOn('/vms', 'VM.Audit'),
  ...privilegesOn('/storage', 'Datastore.Audit'),
];

/** @throws CommandError if Proxmox refuses the token, is too old, or hides hosts, guests or storages from it. */
export async function checkProxmox(client: ProxmoxClient): Promise<void> {
  const { endpoint, token } = client;
  try {
    await refuseOldProxmox(client);
    const access = await readTokenAccess(endpoint, token, []);
    if (missingPrivileges(access, READ).length === 0) return;
    const findings = missingPrivileges(access, privilegesOn('/', ROLE));
    throw new Blocked(findings.flatMap(findingLines).join('\n'));
  } catch (error) {
    if (!(error instanceof ProxmoxError)) throw error;
    if (error.status !== 401) throw new Blocked(`${error.message}.`);
    const [name = ''] = token.split('=');
    const [user = '', id = ''] = name.split('!');
    // Proxmox answers the same for an unknown user, an unknown token and a wrong secret. It shows a secret only once, and
    // refuses a second token with the same id.
    throw new Blocked(
      `${endpoint} does not accept the API token ${name}: ${error.message}\n` +
        `If you have not created its user yet, run on a Proxmox host:\n${CREATE_TOKEN}\n` +
        `If ${user} exists, copy the whole secret, or create another token:\npveum user token add ${user} ${id}-2 --privsep 0`,
    );
  }
}

/** @throws CommandError if Proxmox is too old to build a cluster. */
export async function refuseOldProxmox(client: ProxmoxClient): Promise<void> {
  const { version } = await client.get<{ version: string }>('/version');
  if (semver.satisfies(semver.coerce(version) ?? '', `>=${OLDEST_PROXMOX}`)) return;
  throw new Blocked(
    `${client.endpoint} runs Proxmox VE ${version}, which cannot download the disk images of Talos. ` +
      `Upgrade it to ${OLDEST_PROXMOX} or newer.`,
  );
}
