import { promisify } from 'node:util';
import { Server, ServerCredentials } from '@grpc/grpc-js';
import { LanguageRuntimeService } from '@pulumi/pulumi/proto/language_grpc_pb';
import { version as sdkVersion } from '@pulumi/pulumi/package.json';
import { onEngineGone } from './engine-watch';
import { LanguageHost, languageService } from './language-service';
import { messageOf } from './message';
import { relayProbes } from './probe-relay';

/**
 * Runs the language plugin for Node until the engine ends. The engine passes `args`: flags, then its address. It reads
 * the port from stdout, so print nothing else there.
 */
export function main(args: readonly string[]): void {
  if (args.some((arg) => /^--?version$/.test(arg))) {
    console.log(sdkVersion);
    return;
  }
  const host = new LanguageHost((address) => onEngineGone(address, () => stop(host)));
  const address = args.at(-1);
  // Newer engines send their address in the handshake instead.
  if (address !== undefined && !address.startsWith('-')) host.engineAddress = address;
  for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => stop(host));
  serve(host).then(
    (port) => process.stdout.write(`${port}\n`),
    (error: unknown) => {
      console.error(`pulumi-language-nodejs: cannot listen on 127.0.0.1: ${messageOf(error)}`);
      process.exit(1);
    },
  );
}

/** @returns the port for the engine. */
async function serve(host: LanguageHost): Promise<number> {
  // The engine does not limit its messages either, and a large configuration arrives in one message.
  const server = new Server({ 'grpc.max_receive_message_length': -1, 'grpc.max_send_message_length': -1 });
  server.addService(LanguageRuntimeService, languageService(host));
  const port = await promisify(server.bindAsync.bind(server))('127.0.0.1:0', ServerCredentials.createInsecure());
  return relayProbes(port);
}

function stop(host: LanguageHost): void {
  host.endPrograms();
  process.exit(0);
}
