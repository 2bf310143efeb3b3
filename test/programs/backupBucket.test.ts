import assert from 'node:assert/strict';
import { randomBytes, randomUUID } from 'node:crypto';
import { join } from 'node:path';
import { CreateBucketCommand, S3Client } from '@aws-sdk/client-s3';
import { generateX25519Identity, identityToRecipient } from 'age-encryption';
import { unpackArchive } from '../../driver/features/backup/archive';
import { decrypt } from '../../driver/features/backup/encryption';
import { writeArchive } from '../../driver/features/backup/save';
import { archiveName, findArchive, placeAt, pruneArchives } from '../../driver/features/backup/store';
import { freePorts } from '../../lab/kubernetes/ports';
import { S3_REGION, S3Server } from '../../lab/s3/server';
import { ensureTools } from '../../tools/index';
import { emptyProject, SAMPLE, snapshotOf, whole } from '../driver/features/backup/sample';
import { savedVariables } from '../support/variables';

describe('archives in a real S3 server', function () {
  this.timeout(600_000);
  const restoreVariables = savedVariables();
  let server: S3Server;
  afterEach(async () => {
    restoreVariables();
    await server.stop();
  });
  const project = emptyProject();

  it('are written, pruned, and found by their folder and by their address', async () => {
    const credentials = { accessKeyId: 'lab', secretAccessKey: randomUUID() };
    Object.assign(process.env, {
      AWS_ACCESS_KEY_ID: credentials.accessKeyId,
      AWS_SECRET_ACCESS_KEY: credentials.secretAccessKey,
      AWS_EC2_METADATA_DISABLED: 'true',
    });
    const host = '127.0.0.1';
    const [[port = 0], { versitygw: binary }] = await Promise.all([freePorts(host, 1), ensureTools(['versitygw'])]);
    server = new S3Server({ binary, directory: join(project.directory, 's3'), host, port, credentials });
    await server.start();
    const client = new S3Client({ endpoint: server.endpoint, region: S3_REGION, forcePathStyle: true, credentials });
    await client.send(new CreateBucketCommand({ Bucket: 'backups' }));
    const identity = await generateX25519Identity();
    const recipients = [await identityToRecipient(identity)];
    const folder = placeAt(server.backendUrl('backups/home'), '.');
    const { store } = folder;
    const names = [1, 2, 3].map((day) => archiveName({ ...SAMPLE.manifest, created: `2026-12-0${day}T00:00:00.000Z` }));

    // The last one is uploaded in three parts.
    const large = { ...SAMPLE, etcd: snapshotOf(randomBytes(17 * 2 ** 20)) };

    for (const name of names) await writeArchive(name === names[2] ? large : SAMPLE, { store, name }, { recipients });
    const withChecksums = placeAt(
      `${server.backendUrl('backups/other')}&request_checksum_calculation=when_supported`,
      '.',
    );
    await writeArchive(large, { store: withChecksums.store, name: 'one.age' }, { recipients });
    await pruneArchives(store, names[2]!, 2);

    assert.deepEqual(await store.list(), names.slice(1));
    const { address } = await findArchive(folder);
    assert.equal(address, store.address(names[2]!));
    const { read } = await findArchive(placeAt(address, '.'));
    const found = await unpackArchive(() => decrypt(read(), { identities: [identity] }, address), address);
    assert.deepEqual(await whole(found), await whole(large));
  });
});
