import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { gzipSync } from 'node:zlib';
import { generateX25519Identity, identityToRecipient } from 'age-encryption';
import { pack } from 'tar-stream';
import {
  type Archive,
  ARCHIVE_FORMAT,
  type Bytes,
  packArchive,
  unpackArchive,
} from '../../../../../driver/features/backup/archive';
import { decrypt, type DecryptionKey, needsPassphrase } from '../../../../../driver/features/backup/encryption';
import { lastBackupText } from '../../../../../driver/features/backup/lastBackup';
import { writeArchive } from '../../../../../driver/features/backup/save';
import {
  archiveName,
  findArchive,
  folderAt,
  placeAt,
  pruneArchives,
} from '../../../../../driver/features/backup/store';
import { setCommandFolder } from '../../../../../driver/run/outOfGit';
import { REPOSITORY } from '../../../../support/stack-files';
import { emptyProject, SAMPLE, snapshotOf, whole } from '../../../../driver/features/backup/sample';

const sample = (format = 1) => readFileSync(join(REPOSITORY, `test/fixtures/archives/format-${format}.age`));
const KEY = { passphrase: 'sample' };
const opened = (sealed: Buffer, key: DecryptionKey) =>
  unpackArchive(() => decrypt(Readable.from([sealed]), key, 'x'), 'x');
const repacked = (archive: Archive) => unpackArchive(() => packArchive(archive), 'x');

describe('an archive', () => {
  const project = emptyProject();
  const place = () => ({ store: folderAt('.', project.directory), name: 'one.age' });
  let identity: string;
  let recipients: string[];
  before(async () => (recipients = [await identityToRecipient((identity = await generateX25519Identity()))]));

  for (let format = 1; format <= ARCHIVE_FORMAT; format++)
    it(`of format ${format} opens`, async () => {
      assert.equal(needsPassphrase(sample(format), 'x'), true);
      assert.deepEqual(await whole(await opened(sample(format), KEY)), await whole(SAMPLE));
    });

  it('is private, opens with the identity of its recipient, and is never overwritten', async () => {
    await writeArchive(SAMPLE, place(), { recipients });
    await assert.rejects(writeArchive(SAMPLE, place(), { recipients }), /already exists/);
    const { address, start, read } = await findArchive(place());
    const sealed = await buffer(read());
    assert.equal(statSync(address).mode & 0o777, 0o600);
    assert.equal(needsPassphrase(start, 'x'), false);
    assert.deepEqual(await whole(await opened(sealed, { identities: [identity] })), await whole(SAMPLE));
    await assert.rejects(opened(sealed, { identities: [await generateX25519Identity()] }), /another identity/);
  });

  it('keeps the objects of Flux', async () => {
    const archive = { ...SAMPLE, flux: '---\nkind: Kustomization\n' };
    assert.deepEqual(await whole(await repacked(archive)), await whole(archive));
  });

  it('leaves no file if it reads back wrong, or its folder or recipient is wrong', async () => {
    const { store, name } = place();
    const lossy = {
      ...store,
      write: async (file: string, content: Bytes) =>
        store.write(file, Readable.from([(await buffer(content)).subarray(1)])),
    };
    await assert.rejects(writeArchive(SAMPLE, { store: lossy, name }, { recipients }), /other contents/);
    const unmounted = folderAt('nas', project.directory);
    await assert.rejects(writeArchive(SAMPLE, { store: unmounted, name }, { recipients }), /nas cannot be read/);
    await assert.rejects(writeArchive(SAMPLE, place(), { recipients: ['age1typo'] }), /found age1typo/);
    assert.deepEqual(readdirSync(project.directory), []);
  });

  const MIB = 2 ** 20;

  it('is written while its snapshot is read, and is not held in memory', async () => {
    const { store, name } = place();
    const bytes = randomBytes(24 * MIB);
    let [taken, written, ahead] = [0, 0, 0];
    const chunks = function* (): Generator<Buffer> {
      while (taken < bytes.length) yield bytes.subarray(taken, (taken += 65_536));
    };
    async function* watched(content: Bytes): Bytes {
      for await (const chunk of content) {
        ahead = Math.max(ahead, taken - (written += chunk.length));
        yield chunk;
      }
    }
    const etcd = { ...snapshotOf(bytes), read: () => Readable.from(chunks()) };
    const write = (file: string, content: Bytes) => store.write(file, watched(content));
    const size = await writeArchive({ ...SAMPLE, etcd }, { store: { ...store, write }, name }, { recipients });
    assert.equal(size, statSync(store.address(name)).size);
    assert.ok(ahead < 6 * MIB, `${ahead} bytes were in memory`);
  });

  it('leaves no file if the snapshot cannot be read to its end, or has changed', async () => {
    const etcd = snapshotOf(randomBytes(MIB));
    async function* broken(): Bytes {
      yield (await buffer(etcd.read())).subarray(0, 1000);
      throw new Error('input/output error');
    }
    const save = (read: () => Bytes) => writeArchive({ ...SAMPLE, etcd: { ...etcd, read } }, place(), { recipients });
    await assert.rejects(save(broken), /could not be saved as .*: input\/output error/);
    await assert.rejects(save(SAMPLE.etcd.read), /could not be saved as/);
    await assert.rejects(save(snapshotOf(randomBytes(MIB)).read), /other contents/);
    assert.deepEqual(readdirSync(project.directory), []);
  });

  it('reports damage within its snapshot and a failed read differently, and notices a change between two reads', async () => {
    const key = { identities: [identity] };
    await writeArchive({ ...SAMPLE, etcd: snapshotOf(randomBytes(MIB)) }, place(), { recipients });
    const { address, read } = await findArchive(place());
    const sealed = readFileSync(address);
    for (const end of [MIB / 2, -1])
      await assert.rejects(opened(sealed.subarray(0, end), key), /is damaged or incomplete/);
    const { etcd } = await unpackArchive(() => decrypt(read(), key, 'x'), 'x');
    rmSync(address);
    await assert.rejects(buffer(etcd.read()), /ENOENT/);
    await writeArchive(SAMPLE, place(), { recipients });
    await assert.rejects(buffer(etcd.read()), /has changed/);
  });

  it('is ignored by Git in a project, with one line for all that it names itself', async () => {
    writeFileSync(join(project.directory, 'Pulumi.yaml'), '');
    setCommandFolder(project.directory);
    for (const name of ['home.age', named(1), named(2)])
      await writeArchive(SAMPLE, { ...place(), name }, { recipients });
    setCommandFolder('.');
    assert.equal(readFileSync(join(project.directory, '.gitignore'), 'utf8'), '/home.age\n/*.tar.gz.age*\n');
  });

  it('is refused with a wrong passphrase, cut off, or with a changed bit', async () => {
    await assert.rejects(opened(sample(), { passphrase: 'other' }), /encrypted for another passphrase/);
    const changed = sample();
    changed[400]! ^= 1;
    for (const damaged of [changed, sample().subarray(0, 60), sample().subarray(0, -1)])
      await assert.rejects(opened(damaged, KEY), /is damaged or incomplete/);
    assert.throws(() => needsPassphrase(Buffer.alloc(0), 'x'), /an empty file/);
  });

  it('is refused with a later format, other contents, or a path that leaves the folder', async () => {
    const open = (change: object) => repacked({ ...SAMPLE, ...change });
    await assert.rejects(open({ manifest: { format: 99 } }), /archive format 99.*Update prox-ops/);
    await assert.rejects(open({ manifest: { ...SAMPLE.manifest, stack: '../x' } }), /manifest\.json is invalid/);
    await assert.rejects(open({ files: [{ ...SAMPLE.files[0], path: 'a/../../b' }] }), /has the unsafe path/);
    const text = () => Readable.from([Buffer.from('text')]);
    await assert.rejects(unpackArchive(text, 'x'), /prox-ops secrets import FILE/);
  });

  it('is called damaged if it was cut off before it was encrypted', async () => {
    const cut = (await buffer(packArchive(SAMPLE))).subarray(0, -40);
    await assert.rejects(
      unpackArchive(() => Readable.from([cut]), 'x'),
      /it is damaged or incomplete/,
    );
  });

  it('is refused with a name that cannot be decoded', async () => {
    const tar = pack();
    tar.entry({ name: 'manifest.json' }, JSON.stringify({ format: ARCHIVE_FORMAT }));
    tar.entry({ name: 'outside/%E0%A4%A' }, '');
    tar.finalize();
    const packed = gzipSync(await buffer(tar));
    await assert.rejects(
      unpackArchive(() => Readable.from([packed]), 'x'),
      /has the unsafe path "outside/,
    );
  });

  const named = (day: number, authority = '01234567') =>
    archiveName({ ...SAMPLE.manifest, authority, created: `2026-12-0${day}T00:00:00.000Z` });
  const put = (...names: string[]) => names.forEach((name) => writeFileSync(join(project.directory, name), name));

  it('prunes only older archives of the same cluster, and what killed runs left', async () => {
    const kept = [named(1, '00000000'), named(3), named(4), `${named(5)}.partial`, 'a-manual.age'];
    put(named(1), named(2), `${named(3)}.partial`, ...kept);
    assert.deepEqual(await pruneArchives(place().store, named(4), 2), [named(2), named(1)]);
    assert.deepEqual(readdirSync(project.directory).sort(), kept.sort());
  });

  it('is the newest complete one of a folder, unless that has several clusters', async () => {
    put(named(1), named(2), `${named(3)}.partial`);
    assert.equal((await findArchive(placeAt('.', project.directory))).start.toString(), named(2));
    put(named(1, 'ffffffff'));
    await assert.rejects(findArchive(placeAt('.', project.directory)), /several clusters/);
  });

  it('has its age in the status', () => {
    const last = { created: SAMPLE.manifest.created, address: 'x' };
    assert.equal(lastBackupText(last, Date.parse('2026-12-28T13:00:00Z')), 'Backup: 3 days old, x');
  });
});
