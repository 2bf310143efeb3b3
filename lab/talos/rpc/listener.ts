import { once, type EventEmitter } from 'node:events';
import { createServer, type Socket } from 'node:net';
import type { PeerCertificate } from 'node:tls';
import {
  Server,
  ServerCredentials,
  type ConnectionInjector,
  type Metadata,
  type ServerReadableStream,
  type ServerUnaryCall,
  type ServerWritableStream,
  type UntypedServiceImplementation,
  type sendUnaryData,
} from '@grpc/grpc-js';
import { SERVICES, serviceDefinition } from '../protocol.js';
import type { ServerIdentity } from '../trust.js';
import type { Send } from '../context.js';
import { toRpcError } from './status.js';

/** A received gRPC call. */
export interface WireCall {
  path: string;
  request: unknown;
  metadata: Metadata;
  certificate: PeerCertificate | undefined;
  signal: AbortSignal;
}

export interface CallHandler {
  unary(call: WireCall): Promise<object>;
  streaming(call: WireCall, send: Send): Promise<void>;
}

/** Milliseconds that open calls have to finish on a graceful close. */
const GRACE_PERIOD = 100;

type Call =
  ServerUnaryCall<unknown, object> | ServerWritableStream<unknown, object> | ServerReadableStream<unknown, object>;

/**
 * The Talos API on one address. Accepts the TCP connections and passes them to gRPC, so that it can close all of them:
 * otherwise, a client that connects while gRPC shuts down would keep the address in use forever.
 */
export class Listener {
  private readonly sockets = new Set<Socket>();
  private readonly tcpServer = createServer((socket) => this.accept(socket));
  private readonly server = new Server();
  private readonly connections: ConnectionInjector;

  private constructor(identity: ServerIdentity, callHandler: CallHandler) {
    for (const name of SERVICES) {
      const definition = serviceDefinition(name);
      this.server.addService(definition, implement(definition, callHandler));
    }
    this.connections = this.server.createConnectionInjector(credentialsOf(identity));
  }

  /** @throws Error when the address is not available. */
  static async open(
    address: string,
    port: number,
    identity: ServerIdentity,
    callHandler: CallHandler,
  ): Promise<Listener> {
    const listener = new Listener(identity, callHandler);
    listener.tcpServer.listen(port, address);
    await once(listener.tcpServer, 'listening');
    return listener;
  }

  /** Closes all connections. With 'graceful', open calls have time to finish. */
  async close(how: 'immediate' | 'graceful'): Promise<void> {
    const closed = new Promise<void>((resolve) => this.tcpServer.close(() => resolve()));
    if (how === 'graceful' && this.sockets.size > 0) {
      this.connections.drain(GRACE_PERIOD);
      await Promise.race([closed, new Promise((resolve) => setTimeout(resolve, GRACE_PERIOD))]);
    }
    for (const socket of this.sockets) socket.destroy();
    this.connections.destroy();
    this.server.forceShutdown();
    await closed;
  }

  private accept(socket: Socket): void {
    this.sockets.add(socket);
    socket.once('close', () => this.sockets.delete(socket));
    // Ignore clients that disconnect during the handshake.
    socket.on('error', () => undefined);
    this.connections.injectConnection(socket);
  }
}

function credentialsOf({ clientCa, crt, key }: ServerIdentity): ServerCredentials {
  const pair = { cert_chain: Buffer.from(crt), private_key: Buffer.from(key) };
  return ServerCredentials.createSsl(
    clientCa === undefined ? null : Buffer.from(clientCa),
    [pair],
    clientCa !== undefined,
  );
}

function implement(
  definition: ReturnType<typeof serviceDefinition>,
  callHandler: CallHandler,
): UntypedServiceImplementation {
  return Object.fromEntries(
    Object.entries(definition).map(([name, { path, requestStream, responseStream }]) => {
      const handler = responseStream ? answerStream(path, callHandler) : answerUnary(path, callHandler);
      return [name, requestStream ? answerUpload(path, callHandler) : handler] as const;
    }),
  );
}

/** Collects the messages of a client stream and handles them as one request. */
function answerUpload(path: string, callHandler: CallHandler) {
  return (call: ServerReadableStream<unknown, object>, callback: sendUnaryData<object>): void => {
    const chunks: Buffer[] = [];
    call.on('data', ({ bytes }: { bytes: Buffer }) => chunks.push(bytes));
    call.on('end', () => {
      callHandler.unary({ ...wireCall(path, call), request: { bytes: Buffer.concat(chunks) } }).then(
        (reply) => callback(null, reply),
        (error: unknown) => callback(toRpcError(error)),
      );
    });
  };
}

function answerUnary(path: string, callHandler: CallHandler) {
  return (call: ServerUnaryCall<unknown, object>, callback: sendUnaryData<object>): void => {
    callHandler.unary(wireCall(path, call)).then(
      (reply) => callback(null, reply),
      (error: unknown) => callback(toRpcError(error)),
    );
  };
}

function answerStream(path: string, callHandler: CallHandler) {
  return (call: ServerWritableStream<unknown, object>): void => {
    const wire = wireCall(path, call);
    // A write after the end would destroy the stream before its status is sent.
    let ended = false;
    const send: Send = async (message) => {
      wire.signal.throwIfAborted();
      if (!ended && !call.write(message)) await once(call, 'drain', { signal: wire.signal });
    };
    callHandler
      .streaming(wire, send)
      .finally(() => (ended = true))
      .then(
        () => call.end(),
        (error: unknown) => call.emit('error', toRpcError(error)),
      );
  };
}

function wireCall(path: string, call: Call): WireCall {
  const cancelled = new AbortController();
  const events: EventEmitter = call;
  events.on('cancelled', () => cancelled.abort());
  const certificate = call.getAuthContext().sslPeerCertificate;
  const request = 'request' in call ? call.request : undefined;
  return { path, request, metadata: call.metadata, certificate, signal: cancelled.signal };
}
