import type { S3Client } from '@aws-sdk/client-s3';
import { randomUUID } from 'node:crypto';
import { mkdir, readdir, readFile, rename, rm, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import type { StateLocation } from './location';

/** The files of a backend: states and locks. Paths are relative to its root. */
export interface BackendFiles {
  /** Paths of the files in a folder. */
  list(folder: string): Promise<string[]>;
  /** @returns undefined when the file does not exist. */
  read(path: string): Promise<string | undefined>;
  /** Replaces the whole file at once: no reader sees a part of it. */
  write(path: string, content: string | Buffer): Promise<void>;
  remove(path: string): Promise<void>;
}

export function filesAt(location: StateLocation): BackendFiles {
  return location.kind === 'file' ? new LocalFiles(location.directory) : new S3Files(location);
}

class LocalFiles implements BackendFiles {
  constructor(private readonly root: string) {}

  async list(folder: string): Promise<string[]> {
    const names = await readdir(join(this.root, folder)).catch(unlessMissing<string[]>);
    return (names ?? []).map((name) => join(folder, name));
  }

  async read(path: string): Promise<string | undefined> {
    return readFile(join(this.root, path), 'utf8').catch(unlessMissing<string>);
  }

  async write(path: string, content: string | Buffer): Promise<void> {
    const file = join(this.root, path);
    // Not in the same folder: the CLI takes every file among the locks for a lock.
    const unfinished = join(this.root, `.pulumi/${randomUUID()}.new`);
    await mkdir(dirname(file), { recursive: true });
    await writeFile(unfinished, content);
    await rename(unfinished, file);
  }

  async remove(path: string): Promise<void> {
    await rm(join(this.root, path), { force: true });
  }
}

function unlessMissing<T>(error: NodeJS.ErrnoException): T | undefined {
  if (error.code === 'ENOENT') return undefined;
  throw error;
}

export class S3Files implements BackendFiles {
  private client: S3Client | undefined;

  constructor(private readonly location: Extract<StateLocation, { kind: 's3' }>) {}

  async list(folder: string): Promise<string[]> {
    const { paginateListObjectsV2 } = await sdk();
    const { bucket, prefix } = this.location;
    const query = { Bucket: bucket, Prefix: folder === '' ? prefix : `${prefix}${folder}/`, Delimiter: '/' };
    const paths: string[] = [];
    for await (const { Contents = [] } of paginateListObjectsV2({ client: await this.connect() }, query))
      paths.push(...Contents.flatMap(({ Key }) => Key?.slice(prefix.length) ?? []));
    return paths;
  }

  /** @throws NoSuchKey. */
  async readBytes(path: string): Promise<Buffer> {
    const { GetObjectCommand } = await sdk();
    const client = await this.connect();
    const { Body } = await client.send(new GetObjectCommand(this.object(path)));
    return Buffer.from((await Body?.transformToByteArray()) ?? []);
  }

  async read(path: string): Promise<string | undefined> {
    const { NoSuchKey } = await sdk();
    try {
      return (await this.readBytes(path)).toString();
    } catch (error) {
      if (error instanceof NoSuchKey) return undefined;
      throw error;
    }
  }

  async write(path: string, content: string | Buffer): Promise<void> {
    const { PutObjectCommand } = await sdk();
    const client = await this.connect();
    await client.send(new PutObjectCommand({ ...this.object(path), Body: content }));
  }

  async remove(path: string): Promise<void> {
    const { DeleteObjectCommand } = await sdk();
    const client = await this.connect();
    await client.send(new DeleteObjectCommand(this.object(path)));
  }

  private object(path: string): { Bucket: string; Key: string } {
    return { Bucket: this.location.bucket, Key: `${this.location.prefix}${path}` };
  }

  private async connect(): Promise<S3Client> {
    const { S3Client } = await sdk();
    const { region, endpoint, forcePathStyle, profile } = this.location;
    return (this.client ??= new S3Client({
      forcePathStyle,
      ...(region !== undefined && { region }),
      ...(endpoint !== undefined && { endpoint }),
      ...(profile !== undefined && { profile }),
    }));
  }
}

/** Loaded on demand: most commands never read a lock in S3. */
function sdk(): Promise<typeof import('@aws-sdk/client-s3')> {
  // Suppresses the SDK's notice about future Node releases.
  process.env.AWS_SDK_JS_NODE_VERSION_SUPPORT_WARNING_DISABLED ??= 'true';
  return import('@aws-sdk/client-s3');
}
