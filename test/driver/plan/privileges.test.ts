import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { offlineTargets } from '../../../operations/src/preflight/rules/proxmox/privileges';
import {
  lostAccess,
  membershipNeeds,
  missingPrivileges,
} from '../../../operations/src/preflight/rules/proxmox/privileges';
import { neededPrivileges } from '../../../config/machines/privileges';
import { CREATE_TOKEN } from '../../../driver/features/init/checks';
import { readStackFile } from '../../../driver/stack/stackFile';
import { Access } from '../../../lab/proxmox/access/access';
import { DOCUMENTED, knownTo8 } from '../../../lab/proxmox/access/privileges';
import { Faults } from '../../../lab/world/faults';
import type { Memberships } from '../../../operations/src/clients/proxmox/memberships';
import { REPOSITORY } from '../../support/stack-files';

const TOKEN = 'prox-ops@pve!ci';

describe('the privileges of the Proxmox token', () => {
  const production = () => readStackFile(join(REPOSITORY, 'Pulumi.prod.yaml'));

  it('are the same in the documentation and in the lab', () => {
    const text = readFileSync(join(REPOSITORY, 'docs/tutorial.md'), 'utf8').replaceAll('\\\n', ' ');
    for (const commands of [text, CREATE_TOKEN]) {
      const everywhere = /pveum role add ProxOps --privs "([^"]+)"/.exec(commands)?.[1]?.split(/\s+/) ?? [];
      const from9 = /^pveversion \| grep -q manager\/8 \|\| pveum role modify .* (\S+)$/m.exec(commands)?.[1];
      assert.deepEqual(everywhere.toSorted(), knownTo8(DOCUMENTED).sort());
      assert.deepEqual([...everywhere, from9].sort(), [...DOCUMENTED].sort());
    }
  });

  it('are sufficient as documented', async () => {
    const access = new Access(new Faults());
    assert.deepEqual(
      missingPrivileges({ id: TOKEN, granted: access.all(TOKEN) }, neededPrivileges(await production())),
      [],
    );
  });

  it('are sufficient as documented on Proxmox VE 8.4, also for a replicated VM', async () => {
    const granted = new Access(new Faults(), '8.4').all(TOKEN);
    const replicated = membershipNeeds(8001, { replication: [{ id: '8001-0' }] }, '8.4.21');
    const needed = [...neededPrivileges(await production()), ...replicated];
    assert.deepEqual(missingPrivileges({ id: TOKEN, granted }, needed), []);
  });

  it('are each reported when missing, with the path and the command that grants them', async () => {
    const faults = new Faults();
    for (const name of ['VM.Clone', 'VM.Config.CDROM', 'Mapping.Use']) faults.set('privilege-missing', name);
    const found = missingPrivileges(
      { id: TOKEN, granted: new Access(faults).all(TOKEN) },
      neededPrivileges(await production()),
    );
    assert.deepEqual(
      found.map(({ code, object, expected }) => [code, object.split(' on ')[1], expected]),
      [
        ['privileges-missing', '/vms', 'VM.Clone, VM.Config.CDROM'],
        ['privileges-missing', '/', 'Mapping.Use'],
      ],
    );
    assert.equal(
      found[0]?.next?.text,
      'On a Proxmox host: pveum role add ProxOps 2> /dev/null; pveum role modify ProxOps --append 1 --privs "VM.Clone VM.Config.CDROM" && ' +
        "pveum acl modify /vms --users prox-ops@pve --tokens 'prox-ops@pve!ci' --roles ProxOps",
    );
  });

  it('are missing on a VM whose own entry replaces the inherited ones', async () => {
    const access = new Access(new Faults());
    access.entries.push({ path: '/vms/8001', type: 'user', ugid: 'prox-ops@pve', roleid: 'PVEAuditor', propagate: 1 });
    const found = missingPrivileges({ id: TOKEN, granted: access.all(TOKEN) }, neededPrivileges(await production()));
    assert.equal(found.length, 1);
    assert.match(found[0]?.object ?? '', /on \/vms\/8001$/);
    assert.match(found[0]?.expected ?? '', /^VM\.Allocate, VM\.Config\.CDROM/);
  });

  it('for HA, replication and pools are needed only when a VM is part of one', () => {
    const granted = new Access(new Faults()).all(TOKEN);
    const missing = (memberships: Memberships) =>
      missingPrivileges({ id: TOKEN, granted }, membershipNeeds(8001, memberships)).map(({ expected }) => expected);
    assert.deepEqual(missing({}), []);
    const all = { ha: { sid: 'vm:8001' }, replication: [{ id: '8001-0' }], pool: 'cluster' };
    assert.deepEqual(missing(all), ['Sys.Console', 'VM.Replicate', 'Pool.Allocate']);
  });

  it("for a VM's own permissions are named in the plan, and block if a denial would be lost", () => {
    const access = new Access(new Faults());
    const entries = ['PVEVMUser', 'NoAccess'].map(
      (roleid) => ({ type: 'user', ugid: 'anna@pve', roleid, propagate: 1 }) as const,
    );
    const memberships = new Map([[8001, { access: entries }]]);
    const found = () => lostAccess({ id: TOKEN, granted: access.all(TOKEN), memberships }, { name: 'w1', vmId: 8001 });
    const [role, denial] = found();
    assert.deepEqual([role?.severity, denial?.severity, denial?.code], ['warning', 'blocker', 'vm-role-lost']);
    assert.match(found()[0]?.next?.text ?? '', /acl modify \/vms .*--roles ProxOps,ProxOpsAccess$/);
    access.roles.set('ProxOpsAccess', ['Permissions.Modify']);
    for (const roleid of ['ProxOps', 'ProxOpsAccess'])
      access.entries.push({ path: '/vms', type: 'user', ugid: 'prox-ops@pve', roleid, propagate: 1 });
    assert.deepEqual(found(), []);
  });

  it('are not enough to end a replication whose target is offline', () => {
    const found = (online: boolean) =>
      offlineTargets('w1', 8001, { replication: [{ id: '8001-0', target: 'thor' }] }, [{ name: 'thor', online }]);
    const [{ code, object } = {}] = found(false);
    assert.deepEqual([found(true), code, object], [[], 'replication-target-offline', 'replication job 8001-0']);
  });

  it('for PCI mappings are needed only when a node has one', async () => {
    const config = await production();
    const wanted = (pci: boolean) => {
      const nodes = Object.entries(config.nodes).map(([name, node]) => [name, pci ? node : { ...node, pci: [] }]);
      const needed = neededPrivileges({ ...config, nodes: Object.fromEntries(nodes) as typeof config.nodes });
      return needed.some(({ privilege }) => privilege === 'Mapping.Use');
    };
    assert.deepEqual([wanted(true), wanted(false)], [true, false]);
  });
});
