import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { credentials, Server, ServerCredentials, type ServiceError, status } from '@grpc/grpc-js';
import { LanguageRuntimeClient, LanguageRuntimeService } from '@pulumi/pulumi/proto/language_grpc_pb';
import {
  AboutRequest,
  type AboutResponse,
  GeneratePackageRequest,
  InstallDependenciesRequest,
  ProgramInfo,
  RunRequest,
  type RunResponse,
} from '@pulumi/pulumi/proto/language_pb';
import { programDependencies } from '../../lab/launchers/dependencies';
import { LanguageHost, languageService } from '../../lab/launchers/language-service';
import { parseOptions, splitWords } from '../../lab/launchers/options';
import { outcomeOf, programCommand } from '../../lab/launchers/program';
import { temporaryFolder } from '../tools/fakes';

const LAUNCHER = join(__dirname, '../../lab/launchers/pulumi-language-nodejs');

describe('language host', () => {
  const folder = temporaryFolder();

  function runRequest(directory = process.cwd()): RunRequest {
    const info = new ProgramInfo().setRootDirectory(directory).setProgramDirectory(directory).setEntryPoint('.');
    const request = new RunRequest().setInfo(info).setProject('p').setStack('s').setMonitorAddress('127.0.0.1:1');
    request.getConfigMap().set('p:token', 'hunter2');
    return request.setConfigsecretkeysList(['p:token']).setParallel(16);
  }

  describe('runtime options', () => {
    it('split the arguments for Node like a shell', () => {
      assert.deepEqual(splitWords(`--a  --b='x y' "c d"e`), ['--a', '--b=x y', 'c de']);
      assert.deepEqual(splitWords(''), []);
    });

    it('default to TypeScript and npm', () => {
      assert.deepEqual(parseOptions({}), { typescript: true, production: false, nodeargs: [] });
    });

    it('are rejected when they have the wrong type', () => {
      assert.throws(() => parseOptions({ typescript: 'yes' }), /typescript: expected true or false, found "yes"/);
      assert.throws(() => parseOptions({ packagemanager: 'yarn' }), /packagemanager: expected npm, found yarn/);
    });
  });

  describe('a program', () => {
    it('is run by the SDK with the options of the request', () => {
      const { args, env } = programCommand(runRequest().setDryrun(true), '127.0.0.1:2');
      assert.match(args[0] ?? '', /@pulumi\/pulumi\/cmd\/run\/index\.js$/);
      const flags = '--monitor 127.0.0.1:1 --engine 127.0.0.1:2 --project p';
      assert.ok(args.join(' ').includes(flags));
      assert.deepEqual(args.slice(-4), ['--parallel', '16', '--dry-run', '.']);
      assert.equal(env['PULUMI_NODEJS_TYPESCRIPT'], 'true');
    });

    it('gets its configuration through the environment, not the process list', () => {
      const { args, env } = programCommand(runRequest(), '127.0.0.1:2');
      assert.equal(env['PULUMI_CONFIG'], '{"p:config:token":"hunter2"}');
      assert.equal(env['PULUMI_CONFIG_SECRET_KEYS'], '["p:token"]');
      assert.ok(!args.join(' ').includes('hunter2'));
    });

    it('is rejected when the SDK is not installed', () => {
      assert.throws(() => programCommand(runRequest(folder.path), ''), /Run "npm ci" there first/);
    });

    it('adds no message when it has already reported its error', () => {
      assert.deepEqual(outcomeOf(0, null), { error: '', bail: false });
      assert.deepEqual(outcomeOf(32, null), { error: '', bail: true });
      assert.equal(outcomeOf(7, null).error, 'Program exited with non-zero exit code: 7');
      assert.equal(outcomeOf(null, 'SIGKILL').error, 'Program was killed by SIGKILL');
    });
  });

  describe('dependencies', () => {
    const write = (name: string, content: unknown) => writeFileSync(join(folder.path, name), JSON.stringify(content));

    it('are read from the lock file in a parent folder', () => {
      write('package.json', { dependencies: { a: '^1.0.0' }, devDependencies: { '@b/c': '*' } });
      write('package-lock.json', {
        packages: {
          '': { version: '9.9.9' },
          'node_modules/a': { version: '1.2.3' },
          'node_modules/@b/c': { version: '2.0.0' },
          'node_modules/a/node_modules/d': { version: '3.0.0' },
        },
      });
      mkdirSync(join(folder.path, 'program'));
      const direct = [
        { name: 'a', version: '1.2.3' },
        { name: '@b/c', version: '2.0.0' },
      ];
      assert.deepEqual(programDependencies(join(folder.path, 'program'), false), direct);
      assert.deepEqual(programDependencies(folder.path, true), [...direct, { name: 'd', version: '3.0.0' }]);
    });

    it('fail with the command to run when there is no lock file', () => {
      assert.throws(() => programDependencies(folder.path, false), /no package-lock\.json .* Run "npm install"/);
    });
  });

  it('prints its port without colours, also if they are forced', async () => {
    const env = { ...process.env, FORCE_COLOR: '1', NO_COLOR: undefined };
    const host = spawn(process.execPath, [LAUNCHER], { env });
    try {
      assert.match(String(await once(host.stdout, 'data')), /^\d+\n$/);
    } finally {
      host.kill();
    }
  });

  it("ends the engine's probe, a request with an empty path, with every Node", async () => {
    const host = spawn(process.execPath, [LAUNCHER]);
    try {
      const [port] = (await once(host.stdout, 'data')) as [Buffer];
      const engine = connect({ host: '127.0.0.1', port: Number(port), signal: AbortSignal.timeout(300_000) });
      // SETTINGS, then HEADERS of stream 1: POST, http, an empty path and the authority "a". No client of Node sends that.
      const frames = ['000000040000000000', '000007010400000001', '8386', '0400', '010161'];
      engine.write('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n');
      engine.write(frames.join(''), 'hex');
      const reset = /000004030000000001/;
      let answer = '';
      for await (const hex of engine.setEncoding('hex')) if (reset.test((answer += String(hex)))) break;
      assert.match(answer, reset);
    } finally {
      host.kill();
    }
  });

  describe('over gRPC', () => {
    let server: Server;
    let client: LanguageRuntimeClient;

    beforeEach(async () => {
      server = new Server();
      server.addService(LanguageRuntimeService, languageService(new LanguageHost(() => undefined)));
      const listen = promisify(server.bindAsync.bind(server));
      const port = await listen('127.0.0.1:0', ServerCredentials.createInsecure());
      client = new LanguageRuntimeClient(`127.0.0.1:${port}`, credentials.createInsecure());
    });

    afterEach(() => {
      client.close();
      server.forceShutdown();
    });

    it('reports its Node version', async () => {
      const about = await new Promise<AboutResponse>((resolve, reject) => {
        client.about(new AboutRequest(), (error, response) => (error ? reject(error) : resolve(response)));
      });
      assert.deepEqual([about.getExecutable(), about.getVersion()], [process.execPath, process.version]);
    });

    it('returns an error for the user when a program cannot start', async () => {
      const response = await new Promise<RunResponse>((resolve, reject) => {
        client.run(runRequest(folder.path), (error, answer) => (error ? reject(error) : resolve(answer)));
      });
      assert.match(response.getError(), /Run "npm ci" there first/);
    });

    it('rejects code generation and suggests the CLI', async () => {
      const error = await new Promise<ServiceError | null>((resolve) => {
        client.generatePackage(new GeneratePackageRequest(), resolve);
      });
      assert.equal(error?.code, status.UNIMPLEMENTED);
      assert.match(error.details, /GeneratePackage .*released with the Pulumi CLI/);
    });

    it('fails the installation when npm fails', async () => {
      writeFileSync(join(folder.path, 'package.json'), 'not JSON');
      const info = new ProgramInfo().setProgramDirectory(folder.path);
      const call = client.installDependencies(new InstallDependenciesRequest().setInfo(info));
      let stderr = '';
      call.on(
        'data',
        (part: { getStderr_asU8(): Uint8Array }) => (stderr += Buffer.from(part.getStderr_asU8()).toString()),
      );
      const error = await new Promise<ServiceError>((resolve) => call.once('error', resolve));
      assert.match(error.details, /npm install exited with code \d+/);
      assert.match(stderr, /JSON/);
    });
  });
});
