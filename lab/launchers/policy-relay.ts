import type { ChildProcess } from 'node:child_process';
import { promisify } from 'node:util';
import { Client, credentials, type handleUnaryCall, Server, ServerCredentials, status } from '@grpc/grpc-js';
import { AnalyzerService } from '@pulumi/pulumi/proto/analyzer_grpc_pb';
import { AnalyzerStackConfigureRequest } from '@pulumi/pulumi/proto/analyzer_pb';
import { messageOf } from './message';

const UNLIMITED = { 'grpc.max_receive_message_length': -1, 'grpc.max_send_message_length': -1 };

const unchanged = (bytes: Buffer): Buffer => bytes;

/**
 * A policy pack reads the stack's configuration from its environment, but the engine sends it in a call. So, like
 * Pulumi's own language host, this answers in place of the pack, starts it with that call, and passes all calls on.
 * @returns the port for the engine.
 */
export async function relayPolicyPack(start: (stack: NodeJS.ProcessEnv) => ChildProcess | undefined): Promise<number> {
  const server = new Server(UNLIMITED);
  let pack: Promise<Client> | undefined;
  for (const { path } of Object.values(AnalyzerService)) {
    // Packs have no handshake, and it comes before the configuration.
    if (path === AnalyzerService.handshake.path) continue;
    const relay: handleUnaryCall<Buffer, Buffer> = ({ request }, answer) => {
      pack ??= clientOf(start(path === AnalyzerService.configureStack.path ? stackVariables(request) : {}));
      pack.then(
        (client) => client.makeUnaryRequest(path, unchanged, unchanged, request, answer),
        (error: unknown) => answer({ code: status.UNKNOWN, details: messageOf(error) }),
      );
    };
    server.register(path, relay, unchanged, unchanged, 'unary');
  }
  return promisify(server.bindAsync.bind(server))('127.0.0.1:0', ServerCredentials.createInsecure());
}

function stackVariables(bytes: Buffer): NodeJS.ProcessEnv {
  const stack = AnalyzerStackConfigureRequest.deserializeBinary(new Uint8Array(bytes));
  return {
    PULUMI_NODEJS_ORGANIZATION: stack.getOrganization(),
    PULUMI_NODEJS_PROJECT: stack.getProject(),
    PULUMI_NODEJS_STACK: stack.getStack(),
    PULUMI_NODEJS_DRY_RUN: String(stack.getDryRun()),
    PULUMI_CONFIG: JSON.stringify(Object.fromEntries(stack.getConfigMap().getEntryList())),
  };
}

/** The first output of a pack is its port. */
function clientOf(pack: ChildProcess | undefined): Promise<Client> {
  return new Promise((resolve, reject) => {
    const failed = (): void => reject(new Error('the policy pack did not start'));
    if (!pack) return failed();
    pack.once('close', failed);
    pack.stdout?.once('data', (port: Buffer) => {
      const options = { ...UNLIMITED, 'grpc.enable_http_proxy': 0 };
      resolve(new Client(`127.0.0.1:${parseInt(port.toString())}`, credentials.createInsecure(), options));
    });
  });
}
