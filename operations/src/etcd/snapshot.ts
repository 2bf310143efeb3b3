import { createHash } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { mkdir, readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { enclosingProject, snapshotFolder } from '../runtime/files/privateFolder.js';
import { replaceFileWith } from '../runtime/files/replaceFile.js';
import type { Talos } from '../clients/talos.js';
import { messageOf } from '../runtime/errors.js';
import { refusalsAbout, Refusal } from '../runtime/findings/refusal.js';
import type { Step } from '../step/step.js';
import { counted, ended } from '../runtime/words.js';

const refusal = refusalsAbout('etcd');

const SHA256 = 32;
/** bolt's magic number, in the first page of the file, after its 16-byte header. */
const BOLT_MAGIC = 0xed0cdaed;
const MAGIC_OFFSET = 16;
/** etcd writes whole disk sectors. */
const SECTOR = 512;

/**
 * Takes an etcd snapshot from the control plane at `address` and verifies it.
 * @returns its path. @throws Refusal when it is damaged; then no file is left.
 */
export async function takeEtcdSnapshot(step: Step, address: string): Promise<string> {
  const { settings, inputs, node, ctx, session } = step;
  const names = { cluster: inputs.access.clusterName, node: node.name, at: ctx.clock.now() };
  const keep = step.deps.keepSnapshot ?? keepSnapshot;
  // In a direct `pulumi up`, no driver has made the path absolute.
  const folder = snapshotFolder(enclosingProject(process.cwd()) ?? '.', settings.snapshotDirectory);
  return keep(session.talos, address, folder, names);
}

/** The same without a lifecycle step. @param names parts of the file name; `at` in milliseconds since the epoch. */
export async function keepSnapshot(
  talos: Pick<Talos, 'etcdSnapshot'>,
  address: string,
  directory: string,
  names: { cluster: string; node: string; at: number },
): Promise<string> {
  await mkdir(directory, { recursive: true, mode: 0o700 });
  const stamp = new Date(names.at).toISOString().replaceAll(/[:.]/g, '-');
  const path = join(directory, `etcd-${names.cluster}-${names.node}-${stamp}.db`);
  await writeSnapshot(talos, address, path);
  return path;
}

/**
 * The newest snapshot of this cluster in a folder. `at` is in milliseconds since the epoch.
 * @param nodes their names. The stacks of a project share the folder, and the files of `home-lab` also start with `etcd-home-`.
 */
export async function latestSnapshot(
  directory: string,
  cluster: string,
  nodes: string[],
): Promise<{ path: string; at: number } | undefined> {
  const names = await readdir(directory).catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT') return [];
    throw error;
  });
  const prefix = `etcd-${cluster}-`;
  const isOurs = (rest: string): boolean =>
    /^\d{4}-\d\d-\d\dT/.test(rest) || [...nodes, 'first-build'].some((node) => rest.startsWith(`${node}-`));
  const ours = names.filter(
    (name) => name.startsWith(prefix) && name.endsWith('.db') && isOurs(name.slice(prefix.length)),
  );
  const files = await Promise.all(
    ours.map(async (name) => ({ path: join(directory, name), at: (await stat(join(directory, name))).mtimeMs })),
  );
  return files.sort((left, right) => right.at - left.at)[0];
}

/** Writes a verified snapshot to `path`, with mode 0600. @throws Refusal; then no file is left. */
export async function writeSnapshot(talos: Pick<Talos, 'etcdSnapshot'>, address: string, path: string): Promise<void> {
  const takeAndVerify = async (draft: string): Promise<void> => {
    await talos.etcdSnapshot(address, draft);
    await verifySnapshot(draft);
  };
  try {
    await replaceFileWith(path, takeAndVerify, { hasSecrets: true });
  } catch (error) {
    if (error instanceof Refusal) throw error;
    throw refusal('etcd-snapshot-failed', {
      object: 'etcd snapshot',
      message: `The etcd snapshot could not be saved: ${ended(messageOf(error))}`,
    });
  }
}

/** @throws Refusal unless the file is a bolt database followed by its own SHA-256. */
export async function verifySnapshot(file: string): Promise<void> {
  const { size } = await stat(file);
  if (size <= SHA256 || size % SECTOR !== SHA256)
    throw broken(`it has ${counted(size, 'byte')}, which no snapshot has`);
  const magic = await buffer(createReadStream(file, { start: MAGIC_OFFSET, end: MAGIC_OFFSET + 3 }));
  const sum = await buffer(createReadStream(file, { start: size - SHA256 }));
  if (magic.readUInt32LE() !== BOLT_MAGIC) throw broken('it is not a bolt database');
  if ((await sha256Of(file, size - SHA256 - 1)) !== sum.toString('hex')) throw broken('it has a wrong checksum');
}

function broken(why: string): Refusal {
  return refusal('etcd-snapshot-failed', {
    object: 'etcd snapshot',
    message: `The file is not a complete etcd snapshot: ${why}.`,
  });
}

/** @param end the last byte that counts. */
export async function sha256Of(path: string, end = Infinity): Promise<string> {
  const hash = createHash('sha256');
  for await (const chunk of createReadStream(path, { end })) hash.update(chunk as Buffer);
  return hash.digest('hex');
}
