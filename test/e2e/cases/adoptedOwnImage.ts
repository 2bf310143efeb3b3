import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { validate } from '../../../config/validate';
import { generations, setKey } from '../../support/engine-cluster';
import { ownInstaller } from '../../support/handmade';
import { type HandmadeLab, QUICK } from '../../support/handmade-lab';
import { assertInvariants } from '../../support/invariants';
import { adoptAndUpdate } from '../../support/public-lab';
import { encrypted, useSops } from '../../support/sops';
import { rawStack } from '../../support/stack-files';

const NICS = ['ens18', 'ens19'];

/** Needs `ownImageLab`, not yet adopted. Each test continues with the cluster. Only cp03 gets the second build. */
export function testAdoptedOwnImage(lab: HandmadeLab): void {
  const stack = () => validate(rawStack(lab.engine.stackFile));
  const last = () => lab.spec.nodes[2] ?? assert.fail();
  const network = () => lab.engine.lab.world.network;

  useSops();

  it('describes the addresses, the image, the swap disk and the GPU with keys, and names a policy', async () => {
    const secrets = join(lab.folder, 'secrets.sops.yaml');
    writeFileSync(secrets, encrypted(readFileSync(join(lab.folder, 'secrets.yaml'), 'utf8')));
    await lab.attachNetwork('iot', 'ens19.30');
    lab.watch();
    // Two control planes share a host.
    const policies = JSON.stringify({ 'control-planes-on-different-hosts': 'advisory' });
    const accept = () => writeFileSync(join(lab.engine.project, 'Pulumi.lab.policies.json'), policies);
    assert.match(await adoptAndUpdate(lab, ['--secrets', secrets], accept), /policy control-planes-on-different-hosts/);
    const { cluster, nodes, releases } = stack();
    assert.deepEqual([cluster.vip, cluster.ipv6?.first, nodes['cp03']?.ipv6], ['::1', true, '::13']);
    assert.deepEqual(releases.a?.images, { standard: { installer: ownInstaller(network(), 'a') } });
    assert.deepEqual([nodes['cp03']?.vm?.disks?.['scsi1']?.size, nodes['cp03']?.pci], [10, ['igpu']]);
  });

  it('installs another build of the same Talos in place', async () => {
    const before = generations(lab.engine);
    const images = { standard: { installer: ownInstaller(network(), 'b') } };
    setKey(lab.engine, 'releases.b', { ...stack().releases.a, images });
    setKey(lab.engine, 'releases.active', 'b');
    await lab.proxOps(0, 'roll', '--yes', '--nodes', 'cp03', ...QUICK);
    assert.deepEqual(generations(lab.engine), before);
    assert.equal(lab.engine.lab.parts.talos.byNode('cp03')?.schematic, `own/frr@${'b'.repeat(64)}`);
    assert.deepEqual(await lab.nicNames(last()), NICS);
  });

  it('replaces a node once there is a disk image, and its NICs keep their names', async () => {
    const replace = ['roll', '--yes', '--replace', 'cp03', ...QUICK];
    assert.match(await lab.proxOps(2, ...replace), /disk/);
    const url = `${network().imageFactoryUrl}/own/frr/v1.12.4/nocloud-amd64.raw`;
    setKey(lab.engine, 'releases.b.images.standard.disk', { url, sha256: 'c'.repeat(64) });
    const before = generations(lab.engine);
    await lab.proxOps(0, ...replace);
    assert.notEqual(generations(lab.engine)['cp03'], before['cp03']);
    assert.deepEqual(await lab.nicNames(last()), NICS);
    const { vm } = await lab.machine(last());
    assert.match(`${vm['hostpci0']} ${vm['scsi1']}`, /mapping=igpu\S* vms-ceph:vm-603-\S+size=10G/);
    await assertInvariants(lab.engine);
  });
}
