import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { World } from '../../world/world.js';
import { readImageUrl, readInstallerImage, readOwnImage, type InstallerReference } from './images.js';
import { extensionVersion, isKnownVersion, knownVersions, OFFICIAL_EXTENSIONS } from './releases.js';
import { SchematicError, canonicalSchematic, sha256 } from './schematics.js';
import { atLeast } from './version.js';

/** The factory cannot provide an image. `status` and message are its HTTP response. */
export class ImageError extends Error {
  constructor(
    readonly status: 400 | 404,
    message: string,
  ) {
    super(message);
  }
}

type Built = Pick<InstallerReference, 'schematic' | 'version'>;

/** Approximate size in bytes of a nocloud disk image, raw and compressed. */
const RAW_SIZE = 1_306_525_696;
const COMPRESSED_SIZE = 104_857_600;
/** Maximum size of a schematic in bytes. */
const MAX_SCHEMATIC = 1 << 20;

/**
 * Emulates the Talos image factory. It stores schematics by their hash, and answers requests for images with headers,
 * but no data: the emulated hypervisors call `resolveImage` instead of downloading.
 */
export class ImageFactory {
  private readonly schematics = new Map<string, { yaml: string; extensions: string[]; kernelArgs: string[] }>();
  private server: Server | undefined;

  constructor(private readonly world: World) {
    this.register('');
  }

  /** Listens on `world.network.imageFactoryUrl`. */
  async start(): Promise<void> {
    const server = createServer((request, response) => void this.serve(request, response));
    await new Promise<void>((resolve, reject) => {
      server.once('error', reject);
      server.listen(this.world.network.ports.imageFactory, this.world.network.control, resolve);
    });
    this.server = server;
  }

  async close(): Promise<void> {
    const server = this.server;
    this.server = undefined;
    if (!server) return;
    server.closeAllConnections();
    await new Promise<void>((resolve) => server.close(() => resolve()));
  }

  /** Stores a schematic and returns its id. @throws SchematicError when it is invalid. */
  register(text: string): string {
    const { id, ...schematic } = canonicalSchematic(text);
    this.schematics.set(id, schematic);
    return id;
  }

  /**
   * The image at a URL, with its size in bytes. Accepts any host. Undefined when the factory does not provide the
   * image.
   */
  resolveImage(url: string): (InstallerReference & { size: number }) | undefined {
    const own = readOwnImage(url);
    if (own) return this.problem(own) ? undefined : { ...own, size: RAW_SIZE };
    const image = readImageUrl(url);
    if (!image || this.problem(image)) return undefined;
    const { schematic, version, format, secureboot } = image;
    // Disk images enrol their keys since Talos 1.14.
    const keys = secureboot && { signed: true as const, ...(atLeast(version, 1, 14) && { secureBoot: true as const }) };
    return { schematic, version, ...keys, size: format === 'raw' ? RAW_SIZE : COMPRESSED_SIZE };
  }

  /** Schematic and version of an installer image. @throws ImageError when the image does not exist. */
  resolveInstaller(name: string): InstallerReference {
    const image = readInstallerImage(name);
    if (!image) throw new ImageError(404, `${name}: not found`);
    this.check(image);
    return image;
  }

  knowsInstaller(name: string): boolean {
    const image = readInstallerImage(name);
    return image !== undefined && !this.problem(image);
  }

  /** Extensions of a schematic, for example siderolabs/drbd; none for an unknown schematic. */
  extensionsOf(schematic: string): string[] {
    if (isOwn(schematic)) return ['siderolabs/qemu-guest-agent', schematic.replace(/@.*/, '')];
    return [...(this.schematics.get(schematic)?.extensions ?? [])];
  }

  kernelArgsOf(schematic: string): string[] {
    return isOwn(schematic) ? ['-net.ifnames'] : (this.schematics.get(schematic)?.kernelArgs ?? []);
  }

  /** What an image says about its schematic. Undefined if the factory has not built it. */
  textOf(schematic: string): string | undefined {
    return isOwn(schematic) ? undefined : (this.schematics.get(schematic)?.yaml ?? '');
  }

  private check(image: Built): void {
    const problem = this.problem(image);
    if (problem) throw problem;
  }

  /** Why the factory cannot provide an image; undefined when it can. */
  private problem({ schematic, version }: Built): ImageError | undefined {
    const found = isOwn(schematic) ? { extensions: [] } : this.schematics.get(schematic);
    if (!found) return new ImageError(404, `schematic ${schematic} not found`);
    if (!isKnownVersion(version)) return new ImageError(404, `version ${version} is not available`);
    const missing = found.extensions.find((name) => extensionVersion(name, version) === undefined);
    if (missing === undefined) return undefined;
    return new ImageError(400, `official extension "${missing}" is not available for Talos version ${version}`);
  }

  private async serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
    try {
      await this.route(request, response);
    } catch (error) {
      if (error instanceof ImageError) reply(response, error.status, 'text/plain; charset=utf-8', `${error.message}\n`);
      else if (error instanceof SchematicError) reply(response, 400, 'text/plain; charset=utf-8', `${error.message}\n`);
      else reply(response, 500, 'text/plain; charset=utf-8', 'internal server error\n');
    }
  }

  private async route(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const path = new URL(request.url ?? '/', 'http://factory').pathname;
    const isRead = request.method === 'GET' || request.method === 'HEAD';
    const schematic = /^\/schematics\/([0-9a-f]{64})$/.exec(path);
    const [, version] = /^\/version\/([^/]+)\/extensions\/official$/.exec(path) ?? [];
    if (request.method === 'POST' && path === '/schematics') await this.createSchematic(request, response);
    else if (isRead && schematic) this.sendSchematic(schematic[1]!, response);
    else if (isRead && path === '/versions') reply(response, 200, 'application/json', JSON.stringify(knownVersions()));
    else if (isRead && version !== undefined) sendExtensions(version, response);
    else if (isRead && /^\/(image|own)\//.test(path)) this.sendHeaders(path, response);
    else throw new ImageError(404, '404 page not found');
  }

  private async createSchematic(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const id = this.register(await body(request));
    reply(response, 201, 'application/json', JSON.stringify({ id, schematic: this.schematics.get(id)!.yaml }));
  }

  private sendSchematic(id: string, response: ServerResponse): void {
    const found = this.schematics.get(id);
    if (!found) throw new ImageError(404, `schematic ${id} not found`);
    reply(response, 200, 'application/yaml', found.yaml);
  }

  /** Sends only the headers of an image. There is no data, so no Content-Length either. */
  private sendHeaders(path: string, response: ServerResponse): void {
    const image = readImageUrl(path) ?? readOwnImage(path);
    if (!image) throw new ImageError(404, '404 page not found');
    this.check(image);
    const name = path.slice(path.lastIndexOf('/') + 1);
    response.setHeader('ETag', `"${sha256(`${image.schematic} ${image.version} ${name}`)}"`);
    response.setHeader('Content-Disposition', `attachment; filename="${name}"`);
    reply(response, 200, 'application/octet-stream', '');
  }
}

function isOwn(schematic: string): boolean {
  return schematic.startsWith('own/');
}

function sendExtensions(version: string, response: ServerResponse): void {
  if (!isKnownVersion(version)) throw new ImageError(404, `version ${version} is not available`);
  reply(response, 200, 'application/json', JSON.stringify(OFFICIAL_EXTENSIONS.map((name) => ({ name }))));
}

async function body(request: IncomingMessage): Promise<string> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of request as AsyncIterable<Buffer>) {
    bytes += chunk.length;
    if (bytes > MAX_SCHEMATIC) throw new SchematicError('http: request body too large');
    chunks.push(chunk);
  }
  return Buffer.concat(chunks).toString('utf8');
}

function reply(response: ServerResponse, status: number, type: string, text: string): void {
  response.writeHead(status, { 'Content-Type': type });
  response.end(text);
}
