import { once } from 'node:events';
import { createServer, type IncomingMessage } from 'node:http';
import type { AddressInfo } from 'node:net';
import { buffer } from 'node:stream/consumers';

export interface BlobRequest {
  /** LIST, or the HTTP method. */
  verb: string;
  /** The name of the blob, or the prefix of a listing. */
  name: string;
}

type Answer = [status: number, headers?: Record<string, string>, body?: Buffer | string];

const CONTAINER = '/lab/states/';
const DATE = new Date(0).toUTCString();

/** A container of Azure Blob Storage on loopback, with the requests that Pulumi makes. */
export class AzureBlobs {
  readonly blobs = new Map<string, Buffer>();
  readonly requests: BlobRequest[] = [];
  /** These requests get an error that the client does not retry. */
  fails: (request: BlobRequest) => boolean = () => false;

  private readonly server = createServer((request, response) => {
    void this.answer(request).then(([status, headers, body = '']) => {
      const common = { 'last-modified': DATE, 'x-ms-creation-time': DATE, 'content-length': Buffer.byteLength(body) };
      response.writeHead(status, { ...common, ...headers }).end(body);
    });
  });

  /** @returns the variables with which Pulumi uses it. */
  async start(): Promise<Record<string, string>> {
    await once(this.server.listen(0, '127.0.0.1'), 'listening');
    const { port } = this.server.address() as AddressInfo;
    return {
      AZURE_STORAGE_ACCOUNT: 'lab',
      AZURE_STORAGE_KEY: btoa('lab'),
      PULUMI_BACKEND_URL: `azblob://states?protocol=http&localemu=true&domain=127.0.0.1:${port}`,
    };
  }

  stop(): void {
    this.server.close().closeAllConnections();
  }

  private async answer(request: IncomingMessage): Promise<Answer> {
    const url = new URL(request.url ?? '', 'http://127.0.0.1');
    const content = await buffer(request);
    const asked = url.searchParams.has('restype')
      ? { verb: 'LIST', name: url.searchParams.get('prefix') ?? '' }
      : { verb: request.method ?? '', name: nameIn(url) };
    this.requests.push(asked);
    if (this.fails(asked)) return [400, { 'x-ms-error-code': 'InvalidInput' }];
    const { verb, name } = asked;
    if (verb === 'LIST') return [200, {}, this.listing(name, Boolean(url.searchParams.get('delimiter')))];
    const source = request.headers['x-ms-copy-source'] as string | undefined;
    const blob = verb === 'PUT' && !source ? content : this.blobs.get(source ? nameIn(new URL(source)) : name);
    if (!blob) return [404, { 'x-ms-error-code': 'BlobNotFound' }];
    if (verb === 'PUT') this.blobs.set(name, blob);
    else if (verb === 'DELETE') this.blobs.delete(name);
    else return [200, {}, blob];
    return [verb === 'PUT' && !source ? 201 : 202, { 'x-ms-copy-status': 'success' }];
  }

  private listing(prefix: string, isFlat: boolean): string {
    const rows = [...this.blobs]
      .filter(([name]) => name.startsWith(prefix) && !(isFlat && name.includes('/', prefix.length)))
      .map(([name, { length }]) => {
        const properties = `<Last-Modified>${DATE}</Last-Modified><Content-Length>${length}</Content-Length>`;
        return `<Blob><Name>${name}</Name><Properties>${properties}</Properties></Blob>`;
      });
    return `<EnumerationResults><Blobs>${rows.sort().join('')}</Blobs><NextMarker/></EnumerationResults>`;
  }
}

function nameIn({ pathname }: URL): string {
  return decodeURIComponent(pathname).slice(CONTAINER.length);
}
