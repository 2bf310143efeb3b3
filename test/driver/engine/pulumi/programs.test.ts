import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { mock } from 'node:test';
import { gzipSync } from 'node:zlib';
import { version as sdkVersion } from '@pulumi/pulumi/version';
import { pack } from 'tar-stream';
import { enginePrograms, installPlugins, pulumiCli } from '../../../../driver/engine/pulumi/programs';
import { provideTalosctl, shellTalosctl } from '../../../../driver/engine/access/talosctl';
import { unreadableState } from '../../../../driver/engine/state/unreadableState';
import { exportLines, shellChanges } from '../../../../driver/cli/shellVariables';
import { CommandError, ExitCode } from '../../../../driver/run/exit';
import { dependencies } from '../../../../package.json';
import { Downloader } from '../../../../tools/download';
import { pinnedTool } from '../../../../tools/pins';
import { pluginOf } from '../../../../tools/plugins';
import { restoredEnvironment, script, temporaryFolder } from '../../../tools/fakes';

async function serveInsteadOf(site: string, server: Server) {
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const { port } = server.address() as AddressInfo;
  const local = (url: string) => url.replace(site, `http://127.0.0.1:${port}`);
  const downloader = new Downloader([0, 0]);
  const download = downloader.fetch.bind(downloader);
  mock.method(Downloader.prototype, 'fetch', (...[source, ...rest]: Parameters<typeof download>) =>
    download({ ...source, url: local(source.url), checksumUrl: local(source.checksumUrl) }, ...rest),
  );
}

describe('programs that the driver needs', () => {
  const folder = temporaryFolder();
  restoredEnvironment();
  let reports: string[];
  const report = (message: string) => void reports.push(message);

  beforeEach(() => {
    reports = [];
    delete process.env.PROX_OPS_TALOSCTL;
    // No talosctl, no Go.
    process.env.PATH = '/usr/bin:/bin';
    process.env.PULUMI_HOME = join(folder.path, 'pulumi');
    process.env.PROX_OPS_CACHE = join(folder.path, 'cache');
  });

  describe('the Pulumi CLI', () => {
    const version = pinnedTool('pulumi').slice(1);

    const slots = () => join(folder.path, 'cache', 'tools', 'pulumi');
    const root = () => join(slots(), readdirSync(slots())[0] ?? '');
    let server: Server;
    let [cuts, archives, isDamaged] = [0, 0, false];

    /** Serves the release as Pulumi does. */
    beforeEach(async () => {
      [cuts, archives, isDamaged] = [0, 0, false];
      const files = pack();
      files.entry({ name: 'pulumi/', type: 'directory' });
      files.entry({ name: 'pulumi/pulumi' }, `#!/bin/sh\necho v${version}\n`);
      files.entry({ name: 'pulumi/pulumi-language-nodejs' }, '#!/bin/sh\necho host\n');
      files.finalize();
      const archive = gzipSync(await buffer(files));
      const name = `pulumi-v${version}-${process.platform}-${process.arch}.tar.gz`;
      server = createServer(({ url, socket }, response) => {
        if (url === `/releases/sdk/pulumi-${version}-checksums.txt`)
          response.end(`${createHash('sha256').update(archive).digest('hex')}  ${name}\n`);
        else if (url !== `/releases/sdk/${name}`) response.writeHead(404).end();
        else if (++archives <= cuts) socket.destroy();
        else response.end(isDamaged ? 'other' : archive);
      });
      await serveInsteadOf('https://get.pulumi.com', server);
    });

    afterEach(() => {
      mock.restoreAll();
      server.close();
    });

    it('is the one on PATH, if it is new enough', async () => {
      process.env.PATH = dirname(script(join(folder.path, 'own'), 'pulumi', `echo v${sdkVersion}`));
      assert.equal((await pulumiCli(report)).command, 'pulumi');
      assert.deepEqual(reports, []);
    });

    it('is installed once with all its programs, and comes before an older one on PATH', async () => {
      const old = dirname(script(join(folder.path, 'old'), 'pulumi', 'echo v3.100.0'));
      for (const expected of [1, 1]) {
        process.env.PATH = old;
        assert.equal((await pulumiCli(report)).command, join(root(), 'bin', 'pulumi'));
        assert.equal(process.env.PATH, `${root()}/bin:${old}`);
        assert.deepEqual([reports.length, archives], [expected, expected]);
      }
      assert.equal(execFileSync('pulumi-language-nodejs', { encoding: 'utf8' }), 'host\n');
    });

    it('is downloaded once if two commands need it, and replaces what a killed one has left', async () => {
      isDamaged = true;
      await assert.rejects(pulumiCli(report));
      [isDamaged, archives] = [false, 0];
      for (const left of ['bin', 'partial-1']) script(join(root(), left), 'left', '');
      await Promise.all([pulumiCli(report), pulumiCli(report)]);
      assert.deepEqual([archives, readdirSync(join(root(), 'bin')).sort()], [1, ['pulumi', 'pulumi-language-nodejs']]);
    });

    it('is downloaded again after a cut connection, but not for ever', async () => {
      cuts = 4;
      await assert.rejects(pulumiCli(report), /Could not install the Pulumi CLI/);
      assert.match((await pulumiCli(report)).command, /bin\/pulumi$/);
    });

    it('is not installed with a wrong checksum, and can be installed by hand', async () => {
      isDamaged = true;
      await assert.rejects(pulumiCli(report), { name: 'CommandError', message: /damaged.*\n.*download .* on PATH\.$/ });
      assert.deepEqual(readdirSync(root()), []);
    });

    it('is not downloaded with PROX_OPS_TOOLS_DOWNLOAD=0', async () => {
      process.env.PROX_OPS_TOOLS_DOWNLOAD = '0';
      await assert.rejects(pulumiCli(report), /PROX_OPS_TOOLS_DOWNLOAD is 0.*\n.*download .* on PATH\.$/);
      assert.deepEqual([archives, reports], [0, []]);
    });

    it('is reported together with talosctl when both are missing, also by commands that read the state', async () => {
      process.env.PROX_OPS_TOOLS_DOWNLOAD = '0';
      await assert.rejects(enginePrograms(), (error: Error) => {
        assert.match(error.message, /^.*Pulumi CLI: .+\n.+\n\ntalosctl v/);
        assert.equal(unreadableState('home', error, ExitCode.error), error);
        return true;
      });
    });
  });

  describe('talosctl', () => {
    const release = pinnedTool('talosctl');
    const program = `#!/bin/sh\necho "Client:\n\tTag:         ${release}"\n`;
    let server: Server;
    let sum: string;

    /** Serves a release as GitHub does: the files of a release are redirects to another host. */
    beforeEach(async () => {
      sum = createHash('sha256').update(program).digest('hex');
      server = createServer(({ url = '' }, response) => {
        const folder = `/siderolabs/talos/releases/download/${release}/`;
        if (url.startsWith(folder)) response.writeHead(302, { location: url.replace(folder, '/assets/') }).end();
        else if (url === '/assets/sha256sum.txt')
          response.end(`${'0'.repeat(64)}  talosctl-darwin-arm64\n${sum}  ${binary}\n`);
        else if (url === `/assets/${binary}`) response.end(program);
        else response.writeHead(404).end();
      });
      await serveInsteadOf('https://github.com', server);
    });

    afterEach(() => {
      mock.restoreAll();
      server.close();
    });

    const binary = `talosctl-${process.platform}-${process.arch === 'x64' ? 'amd64' : process.arch}`;

    it('is downloaded, and checked against the checksums of its release', async () => {
      await provideTalosctl(() => undefined);
      assert.match(process.env.PROX_OPS_TALOSCTL ?? '', /\/cache\/tools\/talosctl\/v[\d.]+-\w+\/talosctl$/);
    });

    it('is the one on PATH, if its version is compatible', async () => {
      const old = script(join(folder.path, 'old'), 'talosctl', 'echo "Tag: v1.9.0"');
      const right = script(join(folder.path, 'right'), 'talosctl', `echo "Tag: ${release}"`);
      process.env.PATH = [join(old, '..'), join(right, '..'), '/bin'].join(':');
      await provideTalosctl(() => undefined);
      assert.equal(process.env.PROX_OPS_TALOSCTL, right);
    });

    describe('in the shell of prox-ops env', () => {
      const own = (version: string) =>
        dirname(script(join(folder.path, version), 'talosctl', `echo "Tag: ${version}"`));

      /** The versions that the owner and a direct pulumi up then get. */
      async function inShell(path: string[]): Promise<string> {
        process.env.PATH = [...path, '/bin'].join(':');
        const before = { ...process.env };
        await provideTalosctl(() => undefined);
        const lines = exportLines(shellChanges(before, { ...process.env, ...(await shellTalosctl(before)) }));
        const both = `${lines}\ntalosctl; "\${PROX_OPS_TALOSCTL:-talosctl}"`;
        return String(execFileSync('/bin/sh', ['-c', both], { env: before, encoding: 'utf8' }).match(/v\S+/g));
      }

      it('is ours if the owner has none', async () => assert.equal(await inShell([]), `${release},${release}`));

      it('is ours if the owner has an older one', async () =>
        assert.equal(await inShell([own('v1.9.0')]), `${release},${release}`));

      for (const newer of ['v1.99.2', 'v1.99.0-beta.1'])
        it(`stays the owner's ${newer}, while Pulumi gets ours`, async () =>
          assert.equal(await inShell([own(newer)]), `${newer},${release}`));

      it('does not keep an updated prox-ops on the earlier version', async () => {
        process.env.PROX_OPS_ENV = 'Pulumi.home.yaml';
        process.env.PROX_OPS_TALOSCTL = script(join(folder.path, 'cache/tools/talosctl/v1.9.0-0'), 'talosctl', '');
        await provideTalosctl(() => undefined);
        assert.ok(process.env.PROX_OPS_TALOSCTL.includes(release));
      });
    });

    it('is not used with a wrong checksum; the error names the file to download by hand', async () => {
      sum = 'f'.repeat(64);
      const providing = provideTalosctl(() => undefined);
      await assert.rejects(providing, { name: 'CommandError', message: /PATH:\n {2}talosctl: https:.+\/talosctl-/ });
      assert.equal(process.env.PROX_OPS_TALOSCTL, undefined);
    });
  });

  describe('provider plugins', () => {
    const ours = (sdk: string): string => pluginOf(sdk).version;
    const offline = () => Promise.reject(new CommandError('pulumi plugin install failed:\nno such host'));

    function installInProject(name: string, manifest: object): void {
      mkdirSync(join(folder.path, 'node_modules', name), { recursive: true });
      writeFileSync(join(folder.path, 'node_modules', name, 'package.json'), JSON.stringify(manifest));
    }

    beforeEach(() => {
      process.env.HOME = folder.path;
      installInProject('@prox-ops/operations', { version: '1.0.0' });
      const plugins = join(folder.path, 'pulumi/plugins');
      script(join(plugins, `resource-command-v${ours('@pulumi/command')}`), 'pulumi-resource-command', '');
      script(join(plugins, 'resource-kubernetes-v1.0.0'), 'pulumi-resource-kubernetes', '');
      script(join(folder.path, 'bin'), 'pulumi-resource-talos', '');
      process.env.PATH = join(folder.path, 'bin');
    });

    it("are installed in the versions of our SDKs, and not the project's, unless the engine finds them", async () => {
      installInProject('@pulumi/kubernetes', { version: '1.0.0', pulumi: { name: 'kubernetes', version: '1.0.0' } });
      const commands: string[] = [];
      await installPlugins(folder.path, async (args) => `${commands.push(args.join(' '))}`, report);
      assert.deepEqual(commands, [
        `plugin install resource proxmoxve ${dependencies['@muhlba91/pulumi-proxmoxve']} --server github://api.github.com/muhlba91/pulumi-proxmoxve`,
        `plugin install resource kubernetes ${dependencies['@pulumi/kubernetes']}`,
      ]);
    });

    it('can be installed from an archive without a network, by a shell that has no pulumi', async () => {
      script(join(folder.path, 'our cache'), 'pulumi', 'echo "$@"');
      process.env.PATH += `:${join(folder.path, 'our cache')}`;
      await assert.rejects(installPlugins(folder.path, offline, report), ({ message }: Error) => {
        const advice = /no such host\n.*then run: (.*)/.exec(message)![1]!;
        const called = execFileSync('/bin/sh', ['-c', advice], { env: { PATH: '/nowhere' }, encoding: 'utf8' });
        assert.match(called, /^plugin install resource proxmoxve .* --file ARCHIVE$/m);
        return true;
      });
    });

    it('are not installed for a project whose Pulumi SDK is too old to run the guards', async () => {
      installInProject('@pulumi/pulumi', { version: '3.181.0' });
      const message = new RegExp(`3\\.181\\.0.*: npm install @pulumi/pulumi@${sdkVersion}$`);
      await assert.rejects(installPlugins(folder.path, offline, report), { exitCode: ExitCode.blocked, message });
    });

    it('are not installed for a project in which the provider code of a state would not load', async () => {
      await assert.rejects(
        installPlugins(join(tmpdir(), 'none'), offline, report),
        /operations is not installed.*pnpm/,
      );
    });

    it("advises a token or a later try for GitHub's rate limit", async () => {
      const refused = () => Promise.reject(new CommandError('rate limit exceeded: 403 HTTP error fetching plugin'));
      await assert.rejects(installPlugins(folder.path, refused, report), (error: Error) => {
        assert.match(error.message, /GITHUB_TOKEN.*again in an hour/);
        assert.doesNotMatch(error.message, /Without a network/);
        return true;
      });
    });
  });
});
