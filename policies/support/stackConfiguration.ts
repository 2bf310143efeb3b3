import { subscribe } from 'node:diagnostics_channel';
import type { IncomingHttpHeaders, ServerHttp2Stream } from 'node:http2';
import { AnalyzerStackConfigureRequest } from '@pulumi/pulumi/proto/analyzer_pb';
import { setAllConfig } from '@pulumi/pulumi/runtime/config';

const CONFIGURE_STACK = '/pulumirpc.Analyzer/ConfigureStack';
/** Bytes before a gRPC message: whether it is compressed, and its length. */
const PREFIX = 5;

/**
 * Gives the policies the stack's configuration when the pack runs as a program. The engine sends it before the first resource.
 * The language host would turn it into a variable, but @pulumi/policy drops it. So this reads that request, too.
 */
export function receiveStackConfiguration(): void {
  subscribe('http2.server.stream.start', (message) => {
    const { stream, headers } = message as { stream: ServerHttp2Stream; headers: IncomingHttpHeaders };
    if (headers[':path'] !== CONFIGURE_STACK) return;
    const chunks: Buffer[] = [];
    // The stream must not flow before the pack's server listens.
    stream.pause().on('data', (chunk: Buffer) => chunks.push(chunk));
    stream.once('end', () => {
      const request = AnalyzerStackConfigureRequest.deserializeBinary(Buffer.concat(chunks).subarray(PREFIX));
      setAllConfig(Object.fromEntries(request.getConfigMap().toArray()), request.getConfigSecretKeysList());
    });
  });
}
