/** Every privilege of Proxmox VE 9. */
export const PRIVILEGES = [
  'Datastore.Allocate Datastore.AllocateSpace Datastore.AllocateTemplate Datastore.Audit Group.Allocate Mapping.Audit',
  'Mapping.Modify Mapping.Use Permissions.Modify Pool.Allocate Pool.Audit Realm.Allocate Realm.AllocateUser',
  'SDN.Allocate SDN.Audit SDN.Use Sys.AccessNetwork Sys.Audit Sys.Console Sys.Incoming Sys.Modify Sys.PowerMgmt',
  'Sys.Syslog User.Modify VM.Allocate VM.Audit VM.Backup VM.Clone VM.Config.CDROM VM.Config.CPU VM.Config.Cloudinit',
  'VM.Config.Disk VM.Config.HWType VM.Config.Memory VM.Config.Network VM.Config.Options VM.Console VM.GuestAgent.Audit',
  'VM.GuestAgent.FileRead VM.GuestAgent.FileSystemMgmt VM.GuestAgent.FileWrite VM.GuestAgent.Unrestricted VM.Migrate',
  'VM.PowerMgmt VM.Replicate VM.Snapshot VM.Snapshot.Rollback',
].flatMap((line) => line.split(' '));

/** The privileges in prox-ops' documentation. The lab's token has exactly these. */
export const DOCUMENTED = [
  'VM.Allocate VM.Audit VM.Clone VM.Config.CDROM VM.Config.CPU VM.Config.Cloudinit VM.Config.Disk VM.Config.HWType',
  'VM.Config.Memory VM.Config.Network VM.Config.Options VM.GuestAgent.Audit VM.Migrate VM.PowerMgmt Datastore.Allocate',
  'Datastore.AllocateSpace Datastore.AllocateTemplate Datastore.Audit Pool.Audit SDN.Use Sys.Audit Sys.Modify',
  'Mapping.Use',
].flatMap((line) => line.split(' '));

/** Proxmox VE 8 has VM.Monitor for the guest agent, and no privilege for replication. */
export function knownTo8(privileges: readonly string[]): string[] {
  return privileges.filter((name) => !/^VM\.(GuestAgent\.|Replicate$)/.test(name));
}
