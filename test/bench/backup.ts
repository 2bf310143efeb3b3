import { execFile } from 'node:child_process';
import { createHash, randomBytes } from 'node:crypto';
import { mkdtemp, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { generateX25519Identity, identityToRecipient } from 'age-encryption';
import { EtcdCluster } from '../../lab/talos/etcd/cluster.js';
import { takeSnapshot } from '../../lab/talos/etcd/snapshot.js';
import { EventLog } from '../../lab/world/events.js';
import { SAMPLE } from '../driver/features/backup/sample';
import { ratioTable, type Ratio } from './report';

const MB = 1e6;
const GOAL = 300 * MB;

/** Peak memory of saving, with its verification, and of restoring, with the check of `rebuild`. Each runs in a separate process. */
export async function backup(): Promise<string> {
  const identity = await generateX25519Identity();
  const key = { recipients: [await identityToRecipient(identity)], identities: [identity] };
  const rows = [
    ...(await measure(100, 'key', key)),
    ...(await measure(100, 'passphrase', { passphrase: 'bench' })),
    ...(await measure(3000, 'key', key)),
  ];
  return ratioTable('limit', (bytes) => `${Math.round(bytes / MB)} MB`, rows);
}

async function measure(megabytes: number, kind: string, key: object): Promise<Ratio[]> {
  const folder = await mkdtemp(join(tmpdir(), 'prox-ops-bench-'));
  try {
    await writeFile(join(folder, 'etcd.db'), snapshot(megabytes));
    const rows: Ratio[] = [];
    for (const step of ['save', 'restore']) {
      const input = JSON.stringify({ step, folder, archive: { ...SAMPLE, files: [] }, key });
      const { stdout } = await promisify(execFile)(process.execPath, [join(__dirname, 'backupStep.js'), input]);
      const archive = Math.round((await stat(join(folder, 'bench.age'))).size / MB);
      const what = `${step} ${megabytes} MB with a ${kind} (archive: ${archive} MB)`;
      rows.push({ what, value: Number(stdout), against: GOAL, goal: 1 });
    }
    return rows;
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}

/** A valid snapshot with unused pages. A fifth of them is random, so that the largest archive exceeds the goal, too. */
function* snapshot(megabytes: number): Generator<Buffer> {
  const cluster = new EtcdCluster(new EventLog(() => 0), { now: () => 0, delay: () => Promise.resolve() });
  cluster.bootstrap({ name: 'c1', address: '192.0.2.1' });
  const hash = createHash('sha256');
  let chunk = takeSnapshot(cluster, []).subarray(0, -32);
  for (let written = 0; written < megabytes * MB; written += chunk.length) {
    hash.update(chunk);
    yield chunk;
    chunk = Buffer.concat([randomBytes(Math.round(2 ** 20 / 5))], 2 ** 20);
  }
  yield hash.digest();
}
