import { statSync } from 'node:fs';
import { readdir, readFile, rename, rm, writeFile } from 'node:fs/promises';
import { homedir } from 'node:os';
import { basename, dirname, join, resolve } from 'node:path';
import { S3Files } from '../engine/locks/files';
import { stateLocation } from '../engine/locks/location';
import type { Project } from '../engine/project';
import { Blocked, CommandError, messageOf } from '../run/exit';
import type { Manifest } from './archive';

/** A folder with archives, on a disk or in a bucket. */
export interface Store {
  /** As `restore` takes it. */
  address(name: string): string;
  list(): Promise<string[]>;
  read(name: string): Promise<Buffer>;
  /** No reader sees a part of the file. */
  write(name: string, content: Buffer): Promise<void>;
  remove(name: string): Promise<void>;
}

/** An archive, or without `name` a folder of them. */
export interface Place {
  store: Store;
  name?: string;
}

const PARTIAL = '.partial';
const NAME = /^(.+-[0-9a-f]{8})-\d{8}T\d{9}Z\.tar\.gz\.age$/;

/** @param address a path from `from`, or an S3 address as for the state. */
export function folderAt(address: string, from: string): Store {
  if (/^(?!s3:)\w+:\/\//.test(address) || (address.startsWith('s3://') && !URL.canParse(address)))
    throw new CommandError(`Expected a path or s3://BUCKET/FOLDER, found ${address}`);
  const location = stateLocation(address, from);
  if (location?.kind !== 's3') return localStore(resolve(from, address.replace(/^~(?=\/|$)/, homedir())));
  const files = new S3Files(location);
  return {
    address: (name) => `s3://${location.bucket}/${location.prefix}${name}${new URL(address).search}`,
    list: () => files.list(''),
    read: (name) => files.readBytes(name),
    write: (name, content) => files.write(name, content),
    remove: (name) => files.remove(name),
  };
}

/** The folder for archives next to a state in S3. Undefined for any other backend. */
export function folderInStateBucket(backend: string, { directory, stackName }: Project): Store | undefined {
  const location = stateLocation(backend, directory);
  if (location?.kind !== 's3') return undefined;
  const folder = `${location.prefix}.pulumi/prox-ops/${stackName}/backups`;
  return folderAt(`s3://${location.bucket}/${folder}${new URL(backend).search}`, directory);
}

/** In a bucket, only a name that ends in .age is a file. */
export function placeAt(address: string, from: string): Place {
  const store = folderAt(address, from);
  if (address.startsWith('s3://')) {
    const [, folder, name, query = ''] = /^(s3:\/\/[^?]+)\/([^/?]+\.age)(\?.*)?$/.exec(address) ?? [];
    return name === undefined ? { store } : { store: folderAt(`${folder}${query}`, from), name };
  }
  const path = store.address('');
  const isFolder = address.endsWith('/') || statSync(path, { throwIfNoEntry: false })?.isDirectory() === true;
  return isFolder ? { store } : { store: localStore(dirname(path)), name: basename(path) };
}

/** The folder is never created: it may be on a share that is not mounted. */
function localStore(folder: string): Store {
  const address = (name: string): string => join(folder, name);
  const remove = (name: string): Promise<void> => rm(address(name), { force: true });
  return {
    address,
    remove,
    list: () => readdir(folder),
    read: (name) => readFile(address(name)),
    write: async (name, content) => {
      try {
        await writeFile(address(name + PARTIAL), content, { mode: 0o600, flush: true });
        await rename(address(name + PARTIAL), address(name));
      } finally {
        await remove(name + PARTIAL);
      }
    },
  };
}

/** Names of one cluster sort by their time. */
export function archiveName({ cluster, authority, created }: Manifest): string {
  return `${cluster}-${authority.slice(0, 8)}-${created.replaceAll(/[-:.]/g, '')}.tar.gz.age`;
}

function clusterOf(name: string): string | undefined {
  return NAME.exec(name)?.[1];
}

/** Removes the oldest archives of the cluster that has just saved `saved`, and what its killed runs left. @returns them. */
export async function prune(store: Store, saved: string, keep: number): Promise<string[]> {
  const older = (await store.list()).filter((name) => name < saved).sort();
  const isOurs = (name: string): boolean => NAME.test(name) && clusterOf(name) === clusterOf(saved);
  const surplus = older
    .filter(isOurs)
    .reverse()
    .slice(keep - 1);
  const unfinished = older.filter((name) => name.endsWith(PARTIAL) && isOurs(name.slice(0, -PARTIAL.length)));
  for (const name of [...surplus, ...unfinished]) await store.remove(name);
  return surplus;
}

/** Reads an archive, or the newest one of a folder. @throws Blocked. */
export async function fetchArchive({ store, name }: Place): Promise<{ address: string; sealed: Buffer }> {
  try {
    const chosen = name ?? newest(await store.list());
    return { address: store.address(chosen), sealed: await store.read(chosen) };
  } catch (error) {
    throw new Blocked(
      `${store.address(name ?? '')}: expected an archive, found: ${messageOf(error)}. Nothing was written.`,
    );
  }
}

function newest(names: string[]): string {
  const archives = names.filter((name) => NAME.test(name)).sort();
  const [only, ...others] = new Map(archives.map((name) => [clusterOf(name), name])).values();
  if (only === undefined) throw new Error('no file that prox-ops backup has named. Pass the file itself');
  if (others.length > 0) throw new Error(`several clusters. Pass one of ${[only, ...others].join(', ')}`);
  return only;
}
