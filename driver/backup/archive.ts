import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { promisify } from 'node:util';
import { gunzip, gzip } from 'node:zlib';
import { extract, pack } from 'tar-stream';
import { z } from 'zod';
import type { Deployment } from '../engine/deployment';
import { Blocked } from '../run/exit';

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

/** Everything that controls a cluster. All of it but the manifest is secret. */
export interface Archive {
  manifest: Manifest;
  access: z.infer<typeof accessShape>;
  /** With its secrets in plain text. */
  state: Deployment;
  /** secrets.yaml of Talos. */
  secrets: string;
  etcd: Buffer;
  /** YAML with the objects of Flux, for a restore by hand. Absent if there are none. */
  flux?: string;
  files: ProjectFile[];
}

const FLUX = 'flux.yaml';
const PROJECT = 'project/';
const OUTSIDE = 'outside/';

export function isOutside({ path }: Pick<ProjectFile, 'path'>): boolean {
  return path.startsWith('../');
}

/** Its name in the archive, which never leads out of the folder that it is unpacked in. */
export function entryName(file: ProjectFile): string {
  return isOutside(file) ? `${OUTSIDE}${encodeURIComponent(file.path)}` : `${PROJECT}${file.path}`;
}

/** @returns a tar file, compressed with gzip. */
export async function packArchive({ manifest, access, state, secrets, etcd, flux, files }: Archive): Promise<Buffer> {
  const tar = pack();
  const parts = {
    'manifest.json': JSON.stringify({ format: ARCHIVE_FORMAT, ...manifest }, null, 2),
    'access.json': JSON.stringify(access),
    'state.json': JSON.stringify(state),
    'secrets.yaml': secrets,
    'etcd.db': etcd,
    ...(flux !== undefined && { [FLUX]: flux }),
  };
  for (const [part, content] of Object.entries(parts)) tar.entry({ name: part, mode: 0o600 }, content);
  for (const file of files) tar.entry({ name: entryName(file), mode: file.executable ? 0o700 : 0o600 }, file.content);
  tar.finalize();
  return promisify(gzip)(await buffer(Readable.from(tar)));
}

/** @param where for messages. @throws Blocked for other contents, and for a later format. */
export async function unpackArchive(packed: Uint8Array, where: string): Promise<Archive> {
  const refused = (found: string): Blocked =>
    new Blocked(`${where}: expected an archive of prox-ops backup, found ${found}. Nothing was written.`);
  const entries = await entriesOf(packed).catch(() => {
    throw refused('another encrypted file. For a copy of the Talos secrets: prox-ops secrets import');
  });
  const part = (path: string): Buffer => {
    const found = entries.find((entry) => entry.path === path);
    if (!found) throw refused(`one without ${path}`);
    return found.content;
  };
  const json = <T>(path: string, shape: z.ZodType<T>): T => {
    const text = part(path).toString();
    try {
      return shape.parse(JSON.parse(text));
    } catch {
      // The parser's message would quote secrets.
      throw refused(`one with an invalid ${path}`);
    }
  };
  const { format } = json('manifest.json', z.object({ format: z.number() }));
  if (format !== ARCHIVE_FORMAT)
    throw new Blocked(
      `${where}: expected an archive of format ${ARCHIVE_FORMAT}, found format ${format}. Nothing was written. Next: update prox-ops`,
    );
  const escaping = entries.find(({ path }) => path.split('/').some((step) => step === '..' || step === ''));
  if (escaping) throw refused(`one with the path ${JSON.stringify(escaping.path)}`);
  return {
    manifest: json('manifest.json', manifestShape),
    access: json('access.json', accessShape),
    state: json('state.json', z.looseObject({ version: z.number(), deployment: z.looseObject({}) })),
    secrets: part('secrets.yaml').toString(),
    etcd: part('etcd.db'),
    ...(entries.some(({ path }) => path === FLUX) && { flux: part(FLUX).toString() }),
    files: entries.flatMap(projectFile),
  };
}

function projectFile(entry: ProjectFile): ProjectFile[] {
  if (entry.path.startsWith(PROJECT)) return [{ ...entry, path: entry.path.slice(PROJECT.length) }];
  if (!entry.path.startsWith(OUTSIDE)) return [];
  return [{ ...entry, path: decodeURIComponent(entry.path.slice(OUTSIDE.length)) }].filter(isOutside);
}

async function entriesOf(packed: Uint8Array): Promise<ProjectFile[]> {
  const tar = extract();
  tar.end(await promisify(gunzip)(packed));
  const entries: ProjectFile[] = [];
  for await (const entry of tar) {
    const { name: path, type, mode = 0 } = entry.header;
    const content = await buffer(Readable.from(entry));
    if (type === 'file') entries.push({ path, content, executable: (mode & 0o100) !== 0 });
  }
  return entries;
}
