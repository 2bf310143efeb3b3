import { Duplex, PassThrough } from 'node:stream';
import type { KubeConfig } from '@kubernetes/client-node';
import type { Kubeconfig } from './kubeconfig.js';

type Library = typeof import('@kubernetes/client-node/dist/web-socket-handler.js');

/** The channels of a forwarded port. Each begins with the number of the port, in two bytes. */
const CHANNEL = { data: 0, errors: 1 };

/** Milliseconds. The API server waits for a kubelet that does not answer. */
const OPEN_TIMEOUT = 30_000;

/**
 * Opens a byte stream to a port of a pod through the API server. It opens no port on this machine, because other users
 * could connect to that. @throws Error if the API server refuses.
 */
export async function openPort(
  config: Kubeconfig,
  namespace: string,
  pod: string,
  port: number,
  timeout = OPEN_TIMEOUT,
): Promise<Duplex> {
  // Only this module: the library's `PortForward` loads the types of the whole API, which takes half a second.
  // eslint-disable-next-line @typescript-eslint/no-require-imports -- see above
  const { WebSocketHandler } = require('@kubernetes/client-node/dist/web-socket-handler.js') as Library;
  const limited: Kubeconfig = {
    getCurrentCluster: () => config.getCurrentCluster(),
    // The library passes these options to its WebSocket.
    applyToHTTPSOptions: (options) => config.applyToHTTPSOptions(Object.assign(options, { handshakeTimeout: timeout })),
  };
  const toPod = new PassThrough();
  const fromPod = new PassThrough();
  const errors = new PassThrough();
  const begun = new Set<number>();
  const path = `/api/v1/namespaces/${namespace}/pods/${pod}/portforward?ports=${port}`;
  const opening = new WebSocketHandler(limited as KubeConfig).connect(path, null, (channel, bytes) => {
    if (channel > CHANNEL.errors) return false;
    (channel === CHANNEL.data ? fromPod : errors).write(begun.has(channel) ? bytes : bytes.subarray(2));
    begun.add(channel);
    return true;
  });
  const socket = (await opening.catch((refusal: unknown) => {
    // A refused WebSocket rejects with an event instead of an Error: `Unexpected server response: 403`.
    const { message } = refusal as { message?: unknown };
    throw new Error(`port-forward to ${pod}: ${typeof message === 'string' && message !== '' ? message : 'refused'}`, {
      cause: refusal,
    });
  })) as {
    close(): void;
    onclose: (() => void) | null;
  };
  WebSocketHandler.handleStandardInput(socket, toPod, CHANNEL.data);
  const stream = new PodStream(fromPod, toPod, () => socket.close());
  socket.onclose = () => fromPod.end();
  // The kubelet reports here that nothing listens on the port.
  errors.once('data', (text: Buffer) => stream.destroy(new Error(`port-forward to ${pod}: ${text.toString().trim()}`)));
  return stream;
}

/** Joins both directions of a forwarded connection in one stream with the socket methods that node:http calls. */
class PodStream extends Duplex {
  constructor(
    private readonly input: PassThrough,
    private readonly output: PassThrough,
    private readonly close: () => void,
  ) {
    super();
    input.on('data', (chunk: Buffer) => void (this.push(chunk) || input.pause()));
    input.on('end', () => this.push(null));
  }

  override _read(): void {
    this.input.resume();
  }

  override _write(chunk: Buffer, encoding: BufferEncoding, done: (error?: Error | null) => void): void {
    this.output.write(chunk, encoding, done);
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.close();
    done(error);
  }

  /** node:http calls this after a complete answer. Otherwise, the open WebSocket would keep the process alive. */
  destroySoon(): void {
    this.destroy();
  }

  setTimeout(): this {
    return this;
  }

  setNoDelay(): this {
    return this;
  }

  setKeepAlive(): this {
    return this;
  }

  ref(): this {
    return this;
  }

  unref(): this {
    return this;
  }
}
