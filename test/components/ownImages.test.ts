import assert from 'node:assert/strict';
import { validate } from '../../config/validate';
import { ownInstaller, ownRelease, smallStack } from '../support/small-stack';
import { Recording } from './support/recording';

const FILE = 'proxmoxve:download/file:File';

describe('the resources of a cluster with other images', () => {
  const record = (a: object, more = {}) =>
    Recording.of(validate(smallStack({ releases: { active: 'a', a }, addons: { driverAccess: false }, ...more })));
  const patches = ({ all }: Recording) =>
    JSON.stringify(all.map(({ inputs }) => inputs['machineConfigurationInput'] as unknown));

  it('download an own disk image with its digest, and ask no factory', async () => {
    const recording = await record(ownRelease('1', { hasDisk: true }));
    const { url, checksum, checksumAlgorithm } = recording.ofType(FILE)[0]?.inputs ?? {};
    assert.match(String(url), /^https:\/\/images\.example\.org\//);
    assert.deepEqual([checksum, checksumAlgorithm], ['1'.repeat(64), 'sha256']);
    assert.deepEqual(recording.ofType('talos:imageFactory/schematic:Schematic'), []);
    const description = `Talos v1.12.4, installer ${ownInstaller('1')}`;
    assert.equal(recording.get('template-a-pve-standard').inputs['description'], description);
    assert.equal(recording.get('c1-vm').inputs['description'], `${description}, Kubernetes v1.34.1`);
    assert.ok(patches(recording).includes(ownInstaller('1')));
  });

  it('have no template for only an installer, and do not let the steps delete a VM', async () => {
    const recording = await record(ownRelease('1'));
    assert.deepEqual(recording.ofType(FILE), []);
    assert.match(String(recording.get('c1-identity').inputs['noNewVm']), /Add releases\.a\.images\.standard\.disk/);
    assert.equal(recording.get('c1-vm').opts.hooks?.beforeCreate?.[0]?.name, 'c1-has-disk-image');
  });

  it('use the signed disk image and installer for Secure Boot', async () => {
    const secure = { talos: { secureBoot: { standard: true } }, node: { bios: 'ovmf' } };
    const recording = await record({ talos: 'v1.14.8', kubernetes: 'v1.36.3' }, secure);
    assert.match(String(recording.ofType(FILE)[0]?.inputs['url']), /nocloud-amd64-secureboot\.raw$/);
    assert.match(patches(recording), /nocloud-installer-secureboot\//);
    assert.match(String(recording.get('c1-vm').inputs['description']), /, Secure Boot$/);
  });
});
