import { type ChildProcess, spawn } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import {
  type handleUnaryCall,
  type sendUnaryData,
  type ServerUnaryCall,
  type ServerWritableStream,
  status,
} from '@grpc/grpc-js';
import type { ILanguageRuntimeServer } from '@pulumi/pulumi/proto/language_grpc_pb';
import {
  AboutResponse,
  DependencyInfo,
  GetProgramDependenciesResponse,
  GetRequiredPackagesResponse,
  GetRequiredPluginsResponse,
  InstallDependenciesResponse,
  LanguageHandshakeResponse,
  RunPluginResponse,
  type RunPluginRequest,
  type RunRequest,
  RunResponse,
  RuntimeOptionsResponse,
} from '@pulumi/pulumi/proto/language_pb';
import { PluginInfo } from '@pulumi/pulumi/proto/plugin_pb';
import { version as sdkVersion } from '@pulumi/pulumi/package.json';
import { streamChild } from './child-stream';
import { programDependencies } from './dependencies';
import { messageOf } from './message';
import { optionsEnv, parseOptions } from './options';
import { relayPolicyPack } from './policy-relay';
import { programCommand, programInfo, programOutcome, resolveRunner, runtimeOptions, startProgram } from './program';

/** State of the service: the engine's address and the running programs. */
export class LanguageHost {
  private readonly children = new Set<ChildProcess>();

  /** `onEngine` is called with the engine's address when it is known. */
  constructor(private readonly onEngine: (address: string) => void) {}

  private address = '';

  get engineAddress(): string {
    return this.address;
  }

  set engineAddress(address: string) {
    this.address = address;
    this.onEngine(address);
  }

  /** Tracks a child process, so that `endPrograms` can kill it. */
  adopt(child: ChildProcess): ChildProcess {
    this.children.add(child);
    child.once('close', () => this.children.delete(child));
    child.once('error', () => this.children.delete(child));
    return child;
  }

  /** Kills all running programs. Without the engine they cannot register resources. */
  endPrograms(): void {
    for (const child of this.children) child.kill('SIGKILL');
  }
}

/** The gRPC methods of a language plugin for Node. Code generation and packing are not implemented. */
export function languageService(host: LanguageHost): ILanguageRuntimeServer {
  return {
    handshake: unary((call) => {
      host.engineAddress = call.request.getEngineAddress();
      return new LanguageHandshakeResponse();
    }),
    getPluginInfo: unary(() => new PluginInfo().setVersion(sdkVersion)),
    // Intentionally empty: each registration already contains its package's version, and a list would make the engine
    // download plugins that are on PATH.
    getRequiredPackages: unary(() => new GetRequiredPackagesResponse()),
    getRequiredPlugins: unary(() => new GetRequiredPluginsResponse()),
    run: unary((call) => runProgram(host, call)),
    installDependencies: (call) => {
      streamChild(call, () => installCommand(host, call.request), {
        stdout: (bytes) => new InstallDependenciesResponse().setStdout(bytes),
        stderr: (bytes) => new InstallDependenciesResponse().setStderr(bytes),
      });
    },
    runtimeOptionsPrompts: unary(() => new RuntimeOptionsResponse()),
    about: unary(() => new AboutResponse().setExecutable(process.execPath).setVersion(process.version)),
    getProgramDependencies: unary((call) => {
      const directory = programInfo(call.request).getProgramDirectory();
      const found = programDependencies(directory, call.request.getTransitivedependencies());
      return new GetProgramDependenciesResponse().setDependenciesList(
        found.map(({ name, version }) => new DependencyInfo().setName(name).setVersion(version)),
      );
    }),
    runPlugin: (call) => runPlugin(host, call),
    cancel: unary((call) => {
      host.endPrograms();
      return call.request;
    }),
    generateProgram: unimplemented('GenerateProgram (pulumi convert)'),
    generateProject: unimplemented('GenerateProject (pulumi convert, pulumi new)'),
    generatePackage: unimplemented('GeneratePackage (pulumi package add, gen-sdk)'),
    pack: unimplemented('Pack'),
    link: unimplemented('Link (pulumi package add)'),
    template: unimplemented('Template (pulumi new)'),
  };
}

async function runProgram(host: LanguageHost, call: ServerUnaryCall<RunRequest, RunResponse>): Promise<RunResponse> {
  if (call.request.getAttachDebugger())
    return new RunResponse().setError(
      '--attach-debugger is not supported. Set the runtime option nodeargs to --inspect-brk in Pulumi.yaml instead',
    );
  try {
    const child = host.adopt(startProgram(programCommand(call.request, host.engineAddress)));
    // The engine canceled the call, or ended.
    call.once('cancelled', () => child.kill('SIGKILL'));
    const { error, bail } = await programOutcome(child);
    return new RunResponse().setError(error).setBail(bail);
  } catch (error) {
    return new RunResponse().setError(messageOf(error));
  }
}

interface WithInfo {
  getInfo(): ReturnType<RunRequest['getInfo']>;
}

function installCommand(host: LanguageHost, request: WithInfo): ChildProcess {
  const info = programInfo(request);
  const cwd = info.getProgramDirectory();
  const { production } = parseOptions(runtimeOptions(info));
  // `npm ci` installs exactly the versions in the lock file and never changes it.
  const verb = existsSync(join(cwd, 'package-lock.json')) ? 'ci' : 'install';
  const args = [verb, '--no-audit', '--no-fund', ...(production ? ['--omit=dev'] : [])];
  return host.adopt(spawn('npm', args, { cwd, stdio: ['ignore', 'pipe', 'pipe'] }));
}

function runPlugin(host: LanguageHost, call: ServerWritableStream<RunPluginRequest, RunPluginResponse>): void {
  const stdout = (bytes: Buffer): RunPluginResponse => new RunPluginResponse().setStdout(bytes);
  const stderr = (bytes: Buffer): RunPluginResponse => new RunPluginResponse().setStderr(bytes);
  if (call.request.getKind() !== 'analyzer') {
    streamChild(call, () => startPlugin(host, call.request), { stdout, stderr });
    return;
  }
  // The engine gets the port of the relay, and would print that of the pack.
  let chunks = 0;
  const withoutPort = (bytes: Buffer): RunPluginResponse =>
    stdout(chunks++ === 0 ? bytes.subarray(bytes.indexOf('\n') + 1) : bytes);
  relayPolicyPack((stack) =>
    streamChild(call, () => startPlugin(host, call.request, stack), { stdout: withoutPort, stderr }),
  ).then(
    (port) => call.write(stdout(Buffer.from(`${port}\n`))),
    (error: unknown) => call.emit('error', { code: status.UNKNOWN, details: messageOf(error) }),
  );
}

/** Starts a plugin or policy pack written for Node. Some engines start them through the language host. */
function startPlugin(host: LanguageHost, request: RunPluginRequest, stack: NodeJS.ProcessEnv = {}): ChildProcess {
  const info = programInfo(request);
  const directory = info.getProgramDirectory();
  const options = parseOptions(runtimeOptions(info));
  const isPolicyPack = request.getKind() === 'analyzer';
  const runner = isPolicyPack ? '@pulumi/pulumi/cmd/run-policy-pack' : '@pulumi/pulumi/cmd/run-plugin';
  const args = request.getArgsList();
  // Policy packs: engine address, then folder. Plugins: folder, then the other arguments.
  const programArgs = isPolicyPack ? [...args, directory] : [directory, ...args];
  const env = Object.fromEntries(request.getEnvList().map(splitAssignment));
  return host.adopt(
    // Pulumi's own host also puts `nodeargs` behind the runner here, where Node does not read them.
    spawn(process.execPath, [resolveRunner(runner, directory), ...options.nodeargs, ...programArgs], {
      cwd: isPolicyPack ? directory : request.getPwd(),
      env: { ...(request.getEnvList().length === 0 ? process.env : env), ...optionsEnv(options), ...stack },
      stdio: ['ignore', 'pipe', 'pipe'],
    }),
  );
}

function splitAssignment(text: string): [string, string] {
  const at = text.indexOf('=');
  return at < 0 ? [text, ''] : [text.slice(0, at), text.slice(at + 1)];
}

/** Wraps a function as a unary gRPC method. An exception fails the call. */
function unary<Q, R>(answer: (call: ServerUnaryCall<Q, R>) => R | Promise<R>): handleUnaryCall<Q, R> {
  return (call: ServerUnaryCall<Q, R>, callback: sendUnaryData<R>) => {
    Promise.resolve()
      .then(() => answer(call))
      .then(
        (response) => callback(null, response),
        (error: unknown) => callback({ code: status.UNKNOWN, details: messageOf(error) }),
      );
  };
}

function unimplemented<Q, R>(what: string): handleUnaryCall<Q, R> {
  const details = `${what} is not implemented by this language host. Use the one that is released with the Pulumi CLI`;
  return (_call, callback) => callback({ code: status.UNIMPLEMENTED, details });
}
