import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { promisify } from 'node:util';
import * as grpc from '@grpc/grpc-js';
import { EngineService } from '@pulumi/pulumi/proto/engine_grpc_pb.js';
import { Empty } from 'google-protobuf/google/protobuf/empty_pb.js';
import { installedPlugins } from '../../../lab/daemon/installed-plugins.js';

/** Whether the tests run against the real plugins, to show that the emulated ones behave like them. */
export const REAL_PLUGINS: boolean = process.env['PROX_OPS_TEST_PLUGINS'] === 'installed';

export interface Listening {
  port: number;
  stop(): void;
}

/** Starts the installed plugin of a provider as the engine does. */
export async function startRealPlugin(name: string): Promise<Listening> {
  const program = installedPlugins(process.env)[`pulumi-resource-${name}`];
  if (program === undefined) throw new Error(`prox-ops uses no provider with the name ${name}.`);
  const engine = await startLogSink();
  const child = spawn(program, [`127.0.0.1:${engine.port}`], { stdio: ['ignore', 'pipe', 'inherit'] });
  const stop = (): void => {
    child.kill('SIGKILL');
    engine.stop();
  };
  for await (const line of createInterface(child.stdout)) return { port: Number(line), stop };
  stop();
  throw new Error(`${program} has ended without printing its port.`);
}

/** A real plugin needs an engine to which it can send its log. */
async function startLogSink(): Promise<Listening> {
  const server = new grpc.Server();
  const log: grpc.handleUnaryCall<unknown, Empty> = (_call, done) => done(null, new Empty());
  server.addService(EngineService, { log });
  const port = await promisify(server.bindAsync.bind(server))('127.0.0.1:0', grpc.ServerCredentials.createInsecure());
  return { port, stop: () => server.forceShutdown() };
}
