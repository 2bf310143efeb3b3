// One step of the topic `backup`, with the compiled code and without a TypeScript loader. Prints its peak memory in bytes.
const { createReadStream } = require('node:fs');
const { join } = require('node:path');
const { snapshotFrom, unpackArchive } = require('../../build/driver/features/backup/archive');
const { decrypt } = require('../../build/driver/features/backup/encryption');
const { writeArchive } = require('../../build/driver/features/backup/save');
const { findArchive, placeAt, writePrivately } = require('../../build/driver/features/backup/store');

const { step, folder, archive, key } = JSON.parse(process.argv[2]);
const place = placeAt('bench.age', folder);

const STEPS = {
  async save() {
    require('../../build/driver/cli/commands/backup');
    const etcd = await snapshotFrom(() => createReadStream(join(folder, 'etcd.db')));
    await writeArchive({ ...archive, etcd }, place, key);
  },
  async restore() {
    require('../../build/driver/cli/commands/restore');
    const { address, read } = await findArchive(place);
    const { etcd } = await unpackArchive(() => decrypt(read(), key, address), address);
    await writePrivately(join(folder, 'etcd.db'), etcd.read());
    await require('@prox-ops/operations/etcd/contents').readSnapshot(join(folder, 'etcd.db'));
  },
};

STEPS[step]().then(() => process.stdout.write(String(process.resourceUsage().maxRSS * 1024)));
