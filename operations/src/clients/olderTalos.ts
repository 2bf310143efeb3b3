import { once } from 'node:events';
import { connect, type IncomingHttpHeaders, type SecureClientSessionOptions } from 'node:http2';
import { buffer } from 'node:stream/consumers';
import { parse } from 'yaml';
import { valueAt } from '../runtime/values.js';
import { limited } from './answerSize.js';

/*
 * The two requests that talosctl no longer makes of Talos before 1.13. It pulls images only through a newer service, and it asks
 * for the version before each `get`, which these releases refuse in maintenance mode.
 */

/** The namespace and the type of what prox-ops reads in maintenance mode. */
const KINDS = {
  machinestatus: ['runtime', 'MachineStatuses.runtime.talos.dev'],
  systeminformation: ['hardware', 'SystemInformations.hardware.talos.dev'],
  disks: ['runtime', 'Disks.block.talos.dev'],
  discoveredvolumes: ['runtime', 'DiscoveredVolumes.block.talos.dev'],
} as const;

export type MaintenanceKind = keyof typeof KINDS;

/** The status codes of gRPC that callers distinguish, as talosctl prints them. */
const CODES: Record<string, string> = { 2: 'Unknown', 4: 'DeadlineExceeded', 5: 'NotFound', 14: 'Unavailable' };

/** @param endpoint HOST:PORT. @returns the specs as `talosctl get -o json` prints them. */
export async function listInMaintenance(endpoint: string, kind: MaintenanceKind, signal: AbortSignal): Promise<string> {
  const [namespace, type] = KINDS[kind];
  const request = Buffer.concat([textField(1, namespace), textField(2, type)]);
  // Like --insecure: a machine without a configuration has signed its own certificate.
  const replies = await call(endpoint, '/cosi.resource.State/List', request, { rejectUnauthorized: false }, signal);
  // ListResponse.resource.spec.yaml_spec
  const specs = replies.map((reply) => parse([1, 2, 2].reduce(fieldOf, reply).toString()) as unknown);
  return specs.map((spec) => `${JSON.stringify({ spec })}\n`).join('');
}

/** @param namespace of containerd: `system` or `cri`. */
export async function pullWithOlderApi(
  endpoint: string,
  talosconfig: string,
  { image, namespace }: { image: string; namespace: string },
  signal: AbortSignal,
): Promise<void> {
  const config = parse(talosconfig) as unknown;
  const pem = (key: string): Buffer =>
    Buffer.from(String(valueAt(config, ['contexts', String(valueAt(config, ['context'])), key])), 'base64');
  // Talos labels its Ed25519 keys in a way that OpenSSL does not know.
  const key = pem('key').toString().replaceAll('ED25519 PRIVATE KEY', 'PRIVATE KEY');
  const request = Buffer.concat([Buffer.from([1 << 3, namespace === 'cri' ? 2 : 1]), textField(2, image)]);
  await call(endpoint, '/machine.MachineService/ImagePull', request, { ca: pem('ca'), cert: pem('crt'), key }, signal);
}

/** One call of gRPC. @returns the messages of its answer. */
async function call(
  endpoint: string,
  path: string,
  request: Buffer,
  tls: SecureClientSessionOptions,
  signal: AbortSignal,
): Promise<Buffer[]> {
  const session = connect(`https://${endpoint}`, tls);
  try {
    const headers = { ':method': 'POST', ':path': path, 'content-type': 'application/grpc', te: 'trailers' };
    const stream = session.request(headers, { signal });
    session.on('error', (error: Error) => stream.destroy(error));
    // An answer without messages has its status in the headers.
    const status: IncomingHttpHeaders = {};
    for (const event of ['response', 'trailers']) stream.on(event, (more: object) => Object.assign(status, more));
    const frame = Buffer.alloc(5);
    frame.writeUInt32BE(request.length, 1);
    stream.end(Buffer.concat([frame, request]));
    const [body] = await Promise.all([buffer(limited(stream)), once(stream, 'close')]);
    const code = String(status['grpc-status'] ?? 14);
    if (code === '0') return messagesIn(body);
    const reason = decodeURIComponent(String(status['grpc-message'] ?? 'EOF'));
    throw new Error(`rpc error: code = ${CODES[code] ?? code} desc = ${reason}`);
  } finally {
    session.destroy();
  }
}

function messagesIn(body: Buffer): Buffer[] {
  if (body.length === 0) return [];
  const end = 5 + body.readUInt32BE(1);
  return [body.subarray(5, end), ...messagesIn(body.subarray(end))];
}

function textField(number: number, text: string): Buffer {
  const varint = (value: number): number[] => (value < 128 ? [value] : [(value % 128) | 128, ...varint(value >> 7)]);
  return Buffer.concat([Buffer.from([(number << 3) | 2, ...varint(Buffer.byteLength(text))]), Buffer.from(text)]);
}

/** One field of a protobuf message that has only texts and other messages. Empty if it is absent. */
function fieldOf(message: Buffer, number: number): Buffer {
  let at = 0;
  const varint = (): number => {
    const byte = message.readUInt8(at++);
    return byte < 128 ? byte : byte - 128 + 128 * varint();
  };
  while (at < message.length) {
    const [tag, length] = [varint(), varint()];
    if (tag >> 3 === number) return message.subarray(at, at + length);
    at += length;
  }
  return Buffer.alloc(0);
}
