import assert from 'node:assert/strict';
import { readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { generateX25519Identity, identityToRecipient } from 'age-encryption';
import { ARCHIVE_FORMAT, packArchive, unpackArchive } from '../../../driver/backup/archive';
import { decrypt, needsPassphrase } from '../../../driver/backup/encryption';
import { lastBackupText } from '../../../driver/backup/lastBackup';
import { writeArchive } from '../../../driver/backup/save';
import { archiveName, fetchArchive, folderAt, placeAt, prune } from '../../../driver/backup/store';
import { REPOSITORY } from '../../support/stack-files';
import { emptyProject, SAMPLE } from './sample';

const sample = (format = 1) => readFileSync(join(REPOSITORY, `test/fixtures/archives/format-${format}.age`));
const KEY = { passphrase: 'sample' };

describe('an archive', function () {
  this.timeout(20_000);
  const project = emptyProject();
  const place = () => ({ store: folderAt('.', project.directory), name: 'one.age' });
  let identity: string;
  let recipients: string[];
  before(async () => (recipients = [await identityToRecipient((identity = await generateX25519Identity()))]));

  for (let format = 1; format <= ARCHIVE_FORMAT; format++)
    it(`of format ${format} opens`, async () => {
      assert.equal(needsPassphrase(sample(format), 'x'), true);
      assert.deepEqual(await unpackArchive(await decrypt(sample(format), KEY, 'x'), 'x'), SAMPLE);
    });

  it('is private, opens with the identity of its recipient, and is never overwritten', async () => {
    await writeArchive(SAMPLE, place(), { recipients });
    await assert.rejects(writeArchive(SAMPLE, place(), { recipients }), /found an existing one/);
    const { address, sealed } = await fetchArchive(place());
    assert.equal(statSync(address).mode & 0o777, 0o600);
    assert.equal(needsPassphrase(sealed, 'x'), false);
    assert.deepEqual(await unpackArchive(await decrypt(sealed, { identities: [identity] }, 'x'), 'x'), SAMPLE);
    await assert.rejects(
      decrypt(sealed, { identities: [await generateX25519Identity()] }, 'x'),
      /expected the identity/,
    );
  });

  it('keeps the objects of Flux', async () => {
    const archive = { ...SAMPLE, flux: '---\nkind: Kustomization\n' };
    assert.deepEqual(await unpackArchive(await packArchive(archive), 'x'), archive);
  });

  it('leaves no file if it reads back wrong, or its folder or recipient is wrong', async () => {
    const { store, name } = place();
    const lossy = { ...store, write: (file: string, content: Buffer) => store.write(file, content.subarray(1)) };
    await assert.rejects(writeArchive(SAMPLE, { store: lossy, name }, { recipients }), /other contents/);
    const unmounted = folderAt('nas', project.directory);
    await assert.rejects(writeArchive(SAMPLE, { store: unmounted, name }, { recipients }), /an existing folder/);
    await assert.rejects(writeArchive(SAMPLE, place(), { recipients: ['age1typo'] }), /found age1typo/);
    assert.deepEqual(readdirSync(project.directory), []);
  });

  it('is refused with a wrong passphrase, cut off, or with a changed bit', async () => {
    await assert.rejects(decrypt(sample(), { passphrase: 'other' }, 'x'), /expected the passphrase/);
    const changed = sample();
    changed[400]! ^= 1;
    for (const damaged of [changed, sample().subarray(0, 60), sample().subarray(0, -1)])
      await assert.rejects(decrypt(damaged, KEY, 'x'), /found a damaged one/);
    assert.throws(() => needsPassphrase(Buffer.alloc(0), 'x'), /found an empty file/);
  });

  it('is refused with a later format, other contents, or a path that leaves the folder', async () => {
    const open = async (change: object) => unpackArchive(await packArchive({ ...SAMPLE, ...change }), 'x');
    await assert.rejects(open({ manifest: { format: 99 } }), /found format 99.*update prox-ops/);
    await assert.rejects(open({ manifest: { ...SAMPLE.manifest, stack: '../x' } }), /invalid manifest/);
    await assert.rejects(open({ files: [{ ...SAMPLE.files[0], path: 'a/../../b' }] }), /with the path/);
    await assert.rejects(unpackArchive(Buffer.from('text'), 'x'), /another encrypted file/);
  });

  const named = (day: number, authority = '01234567') =>
    archiveName({ ...SAMPLE.manifest, authority, created: `2026-12-0${day}T00:00:00.000Z` });
  const put = (...names: string[]) => names.forEach((name) => writeFileSync(join(project.directory, name), name));

  it('prunes only older archives of the same cluster, and what killed runs left', async () => {
    const kept = [named(1, '00000000'), named(3), named(4), `${named(5)}.partial`, 'a-manual.age'];
    put(named(1), named(2), `${named(3)}.partial`, ...kept);
    assert.deepEqual(await prune(place().store, named(4), 2), [named(2), named(1)]);
    assert.deepEqual(readdirSync(project.directory).sort(), kept.sort());
  });

  it('is the newest complete one of a folder, unless that has several clusters', async () => {
    put(named(1), named(2), `${named(3)}.partial`);
    assert.equal((await fetchArchive(placeAt('.', project.directory))).sealed.toString(), named(2));
    put(named(1, 'ffffffff'));
    await assert.rejects(fetchArchive(placeAt('.', project.directory)), /several clusters/);
  });

  it('has its age in the status', () => {
    const last = { created: SAMPLE.manifest.created, address: 'x' };
    assert.equal(lastBackupText(last, Date.parse('2026-12-28T13:00:00Z')), 'Backup: 3 days old, x');
  });
});
