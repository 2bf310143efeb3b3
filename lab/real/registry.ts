import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { createReadStream, mkdtempDisposableSync, renameSync, statSync, writeFileSync } from 'node:fs';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { command } from './command.js';
import type { Image, Layer, MovedFolder } from './images.js';
import { layOut } from './layout.js';

interface Blob {
  mediaType: string;
  digest: string;
  size: number;
}

/** A read-only OCI registry. It packs an image when it is first pulled, without compression. */
export class Registry {
  private readonly server: Server = createServer((request, response) => {
    this.serve(request, response).catch((error: unknown) => {
      // After the headers, the usual cause is a machine that was powered off.
      if (!response.headersSent) response.writeHead(500).end(String(error));
    });
  });
  private readonly blobs = new Map<string, Blob>();
  private readonly layers = new Map<string, Promise<Blob>>();

  constructor(
    private readonly folder: string,
    private readonly find: (name: string, tag: string, parent: string) => Image | undefined,
  ) {}

  async listen(host: string, port: number): Promise<void> {
    await once(this.server.listen({ host, port }), 'listening');
  }

  close(): void {
    this.server.close().closeAllConnections();
  }

  private async serve({ url = '', method }: IncomingMessage, response: ServerResponse): Promise<void> {
    const [, parent = '', name = '', reference = ''] =
      /([^/]+)\/([^/]+)\/(?:manifests|blobs)\/([^/?]+)/.exec(url) ?? [];
    const image = reference.startsWith('sha256:') ? undefined : this.find(name, reference, parent);
    const blob = image ? await this.manifest(image) : this.blobs.get(reference);
    if (!blob) return void response.writeHead(404).end();
    const { mediaType, size, digest } = blob;
    response.writeHead(200, { 'content-type': mediaType, 'content-length': size, 'docker-content-digest': digest });
    if (method === 'HEAD') response.end();
    else await pipeline(createReadStream(join(this.folder, digest), { highWaterMark: 1 << 20 }), response);
  }

  private async manifest(image: Image): Promise<Blob> {
    const layers = await Promise.all(image.layers.map((layer) => this.layer(layer)));
    const config = await this.json('config', {
      os: 'linux',
      architecture: 'amd64',
      config: {
        Env: image.env ?? ['PATH=/usr/local/bin:/usr/bin'],
        Entrypoint: image.entrypoint && [image.entrypoint],
        User: image.user,
      },
      rootfs: { type: 'layers', diff_ids: layers.map(({ digest }) => digest) },
    });
    return this.json('manifest', { schemaVersion: 2, config, layers });
  }

  private layer(content: Layer): Promise<Blob> {
    const key = JSON.stringify(content);
    const pack = async (file: string): Promise<void> => {
      const source = sourceOf(content, `${file}.d`);
      await command('tar', ['--create', '--file', file, '--owner=0', '--group=0', '--mode=a+rX', ...source, '.']);
    };
    if (!this.layers.has(key)) this.layers.set(key, this.store('layer.v1.tar', pack));
    return this.layers.get(key)!;
  }

  private json(kind: string, value: object): Promise<Blob> {
    return this.store(`${kind}.v1+json`, (file) => writeFileSync(file, JSON.stringify(value)));
  }

  private async store(type: string, write: (file: string) => unknown): Promise<Blob> {
    using scratch = mkdtempDisposableSync(join(this.folder, 'new-'));
    const file = join(scratch.path, 'blob');
    await write(file);
    const hash = createHash('sha256');
    await pipeline(createReadStream(file), hash);
    const digest = `sha256:${hash.digest('hex')}`;
    const blob = { mediaType: `application/vnd.oci.image.${type}`, digest, size: statSync(file).size };
    renameSync(file, join(this.folder, digest));
    this.blobs.set(digest, blob);
    return blob;
  }
}

/** Options of tar that select the files of a layer. @param scratch where a layout is created. */
function sourceOf(content: Layer, scratch: string): string[] {
  if (typeof content === 'string') return ['-C', content];
  if ('from' in content) return movedSource(content);
  layOut(scratch, content);
  return ['-C', scratch];
}

function movedSource({ from, to, without = [] }: MovedFolder): string[] {
  // S: the targets of symbolic links stay as they are.
  return [`--transform=s,^[.],${to},S`, '--anchored', ...without.map((path) => `--exclude=./${path}`), '-C', from];
}
