import { createHash, type Hash } from 'node:crypto';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { pipeline } from 'node:stream/promises';
import { createGunzip, createGzip } from 'node:zlib';
import { extract, type Extract, pack } from 'tar-stream';
import { z } from 'zod';
import { messageOf, orUndefined } from '@prox-ops/operations/runtime/errors';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import type { Deployment } from '../../engine/state/deployment';
import { Blocked } from '../../run/exit';

/** docs/backup.md describes it. Each version has a sample in test/fixtures/archives, which later releases must open. */
export const ARCHIVE_FORMAT = 1;

/** These become parts of paths. */
const name = z.string().regex(/^\w[\w.-]*$/);

const manifestShape = z.object({
  created: z.iso.datetime(),
  cluster: name,
  stack: name,
  /** Fingerprint of the Talos secrets. */
  authority: z.string(),
  /** Where the state was. */
  backend: z.string(),
});

const accessShape = z.object({ proxmoxToken: z.string(), passphrase: z.string().optional() });

export type Manifest = z.infer<typeof manifestShape>;

export interface ProjectFile {
  /** From the stack file. It starts with `../` for a file outside of the project. */
  path: string;
  content: Buffer;
  executable: boolean;
}

/** An archive and its snapshot can be larger than the memory, so both are only read in chunks. */
export type Bytes = AsyncIterable<Uint8Array>;

/** An etcd snapshot. */
export interface ArchivedSnapshot {
  size: number;
  /** In hexadecimal. */
  sha256: string;
  read: () => Bytes;
}

/** Everything that controls a cluster. All of it but the manifest is secret. */
export interface Archive {
  manifest: Manifest;
  access: z.infer<typeof accessShape>;
  /** With its secrets in plain text. */
  state: Deployment;
  /** secrets.yaml of Talos. */
  secrets: string;
  etcd: ArchivedSnapshot;
  /** YAML with the objects of Flux, for a manual restore. Absent if there are none. */
  flux?: string;
  files: ProjectFile[];
}

const ETCD = 'etcd.db';
const FLUX = 'flux.yaml';
const PROJECT = 'project/';
const OUTSIDE = 'outside/';
const ZLIB = { chunkSize: 256 * 1024 };

export function isOutside({ path }: Pick<ProjectFile, 'path'>): boolean {
  return path.startsWith('../');
}

/** Its name in the archive, which never leads out of the folder that it is unpacked in. */
export function entryName(file: ProjectFile): string {
  return isOutside(file) ? `${OUTSIDE}${encodeURIComponent(file.path)}` : `${PROJECT}${file.path}`;
}

/** Reads a snapshot once, for its size and its hash. */
export async function snapshotFrom(read: () => Bytes): Promise<ArchivedSnapshot> {
  const hash = createHash('sha256');
  let size = 0;
  for await (const chunk of hashed(read(), hash)) size += chunk.length;
  return { size, sha256: hash.digest('hex'), read };
}

async function* hashed(bytes: Bytes, hash: Hash): Bytes {
  for await (const chunk of bytes) {
    hash.update(chunk);
    yield chunk;
  }
}

/** @returns a tar file, compressed with gzip. */
export async function* packArchive({ manifest, access, state, secrets, etcd, flux, files }: Archive): Bytes {
  const tar = pack();
  const parts = {
    'manifest.json': JSON.stringify({ format: ARCHIVE_FORMAT, ...manifest }, null, 2),
    'access.json': JSON.stringify(access),
    'state.json': JSON.stringify(state),
    'secrets.yaml': secrets,
    ...(flux !== undefined && { [FLUX]: flux }),
  };
  for (const [part, content] of Object.entries(parts)) tar.entry({ name: part, mode: 0o600 }, content);
  for (const file of files) tar.entry({ name: entryName(file), mode: file.executable ? 0o700 : 0o600 }, file.content);
  const gzip = createGzip(ZLIB);
  const fail = (error: Error): void => void gzip.destroy(error);
  pipeline(etcd.read(), tar.entry({ name: ETCD, mode: 0o600, size: etcd.size })).then(() => tar.finalize(), fail);
  pipeline(tar, gzip).catch(fail);
  yield* gzip;
}

/**
 * Reads a whole archive, and keeps all of it but the snapshot, which is read from the archive again when it is needed.
 * @param where for messages. @throws Blocked for other contents, and for a later format.
 */
export async function unpackArchive(packed: () => Bytes, where: string): Promise<Archive> {
  const refused = (why: string): Blocked =>
    new Blocked(`${where} cannot be restored, because ${why}. Use another copy, or an older archive.`);
  const { entries, etcd } = await contentsOf(packed()).catch((error: unknown) => {
    if (error instanceof Blocked) throw error;
    // With these words, zlib refuses what is not gzip at all.
    if (messageOf(error) !== 'incorrect header check') throw refused('it is damaged or incomplete');
    throw new Blocked(
      `${where} is encrypted, but it is not a backup archive. ` +
        `If it is a copy of the Talos secrets: ${proxOps('secrets import FILE')}`,
    );
  });
  const part = (path: string): Buffer => {
    const found = entries.find((entry) => entry.path === path);
    if (!found) throw refused(`it lacks ${path}`);
    return found.content;
  };
  const json = <T>(path: string, shape: z.ZodType<T>): T => {
    const text = part(path).toString();
    try {
      return shape.parse(JSON.parse(text));
    } catch {
      // The parser's message would quote secrets.
      throw refused(`its ${path} is invalid`);
    }
  };
  const { format } = json('manifest.json', z.object({ format: z.number() }));
  if (format !== ARCHIVE_FORMAT)
    throw new Blocked(
      `${where} has the archive format ${format}, but this prox-ops reads only format ${ARCHIVE_FORMAT}. ` +
        'Update prox-ops first.',
    );
  const escaping = entries.find(({ path }) => !isSafeName(path));
  if (escaping) throw refused(`it has the unsafe path ${JSON.stringify(escaping.path)}`);
  if (!etcd) throw refused(`it lacks ${ETCD}`);
  return {
    manifest: json('manifest.json', manifestShape),
    access: json('access.json', accessShape),
    state: json('state.json', z.looseObject({ version: z.number(), deployment: z.looseObject({}) })),
    secrets: part('secrets.yaml').toString(),
    etcd: { ...etcd, read: () => snapshotIn(packed(), etcd.sha256, where) },
    ...(entries.some(({ path }) => path === FLUX) && { flux: part(FLUX).toString() }),
    files: entries.flatMap(projectFile),
  };
}

function isSafeName(path: string): boolean {
  if (path.split('/').some((step) => step === '..' || step === '')) return false;
  return !path.startsWith(OUTSIDE) || orUndefined(() => decodeURIComponent(path)) !== undefined;
}

function projectFile(entry: ProjectFile): ProjectFile[] {
  if (entry.path.startsWith(PROJECT)) return [{ ...entry, path: entry.path.slice(PROJECT.length) }];
  if (!entry.path.startsWith(OUTSIDE)) return [];
  return [{ ...entry, path: decodeURIComponent(entry.path.slice(OUTSIDE.length)) }].filter(isOutside);
}

async function contentsOf(
  packed: Bytes,
): Promise<{ entries: ProjectFile[]; etcd: Omit<ArchivedSnapshot, 'read'> | undefined }> {
  const entries: ProjectFile[] = [];
  let etcd: ArchivedSnapshot | undefined;
  for await (const entry of filesIn(packed)) {
    const { name: path, mode = 0 } = entry.header;
    if (path === ETCD) etcd = await snapshotFrom(() => entry as Bytes);
    else entries.push({ path, content: await buffer(Readable.from(entry)), executable: (mode & 0o100) !== 0 });
  }
  return { entries, etcd };
}

/** @throws Blocked at its end, if the archive no longer has the snapshot with this hash. */
async function* snapshotIn(packed: Bytes, sha256: string, where: string): Bytes {
  const hash = createHash('sha256');
  for await (const entry of filesIn(packed))
    if (entry.header.name === ETCD) yield* hashed(entry as Bytes, hash);
    else entry.resume();
  if (hash.digest('hex') !== sha256)
    throw new Blocked(`${where} has changed while it was read. Run the same command again.`);
}

type Entry = Extract extends AsyncIterable<infer T> ? T : never;

/** Each file must be read before the next one. Ends only after the last byte, which proves that the archive is complete. */
async function* filesIn(packed: Bytes): AsyncGenerator<Entry> {
  const tar = extract();
  const feeding = pipeline(packed, createGunzip(ZLIB), tar);
  // The loop gets the same error.
  feeding.catch(() => undefined);
  for await (const entry of tar)
    if (entry.header.type === 'file') yield entry;
    else entry.resume();
  await feeding;
}
