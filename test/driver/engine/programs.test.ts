import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { mock } from 'node:test';
import { PulumiCommand, type PulumiCommandOptions } from '@pulumi/pulumi/automation/cmd';
import { version as sdkVersion } from '@pulumi/pulumi/version';
import { enginePrograms, installPlugins, pulumiCli, type PulumiInstaller } from '../../../driver/engine/programs';
import { provideTalosctl } from '../../../driver/engine/talosctl';
import { unreadableState } from '../../../driver/engine/unreadableState';
import { CommandError, ExitCode } from '../../../driver/run/exit';
import { Downloader } from '../../../tools/download';
import { pinnedTool } from '../../../tools/pins';
import { restoredEnvironment, script, temporaryFolder } from '../../tools/fakes';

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

    /** Like Pulumi's: `get` fails if the CLI is missing or too old. */
    function pulumi(onPath: boolean, network = true): PulumiInstaller {
      const cli = (command: string) => ({ command }) as PulumiCommand;
      const program = ({ root = '' }: PulumiCommandOptions) => join(root, 'bin', 'pulumi');
      return {
        async get(options) {
          assert.equal(String(options.version), options.root === undefined ? sdkVersion : version);
          if (options.root === undefined ? onPath : existsSync(program(options)))
            return cli(options.root === undefined ? 'pulumi' : program(options));
          throw new Error('Minimum version requirement failed');
        },
        async install(options) {
          if (!network) throw new Error('getaddrinfo ENOTFOUND get.pulumi.com\n at lookup');
          mkdirSync(join(options.root ?? '', 'bin'), { recursive: true });
          writeFileSync(program(options), '');
          return cli(program(options));
        },
      };
    }

    it('is the one on PATH, if it is new enough', async () => {
      assert.equal((await pulumiCli(pulumi(true), report)).command, 'pulumi');
      assert.deepEqual(reports, []);
    });

    it('is installed once in the pinned version, and comes before an older one on PATH', async () => {
      const bin = join(folder.path, 'pulumi', 'versions', version, 'bin');
      for (const expected of [1, 1]) {
        process.env.PATH = '/bin';
        assert.equal((await pulumiCli(pulumi(false), report)).command, join(bin, 'pulumi'));
        assert.equal(process.env.PATH, `${bin}:/bin`);
        assert.equal(reports.length, expected);
      }
    });

    it('is downloaded again after a cut connection, but not for ever', async () => {
      let cuts = 4;
      const install: PulumiInstaller['install'] = (options) =>
        cuts-- > 0 ? Promise.reject(new Error('curl: (18) transfer closed')) : pulumi(false).install(options);
      await assert.rejects(pulumiCli({ ...pulumi(false), install }, report), /transfer closed/);
      assert.match((await pulumiCli({ ...pulumi(false), install }, report)).command, /bin\/pulumi$/);
    });

    it('can be installed by hand without a network', async () => {
      const message = /ENOTFOUND get\.pulumi\.com\n.*download .* on PATH\.$/;
      await assert.rejects(pulumiCli(pulumi(false, false), report), { name: 'CommandError', message });
    });

    it('is reported with the output of an install script that fails', async () => {
      const root = join(folder.path, 'failing');
      script(join(root, 'bin'), 'pulumi', 'echo "curl: not found" >&2\nexit 127');
      // The SDK runs its install script in the same way as this program.
      const failing = { ...pulumi(false), install: () => PulumiCommand.get({ root }) };
      await assert.rejects(pulumiCli(failing, report), /failed:\ncurl: not found\nWithout a network/);
    });

    it('is reported together with talosctl when both are missing, also by commands that read the state', async () => {
      process.env.PROX_OPS_TOOLS_DOWNLOAD = '0';
      await assert.rejects(enginePrograms(pulumi(false, false)), (error: Error) => {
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
      await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
      const { port } = server.address() as AddressInfo;
      const local = (url: string) => url.replace('https://github.com', `http://127.0.0.1:${port}`);
      const downloader = new Downloader();
      const download = downloader.fetch.bind(downloader);
      mock.method(Downloader.prototype, 'fetch', (...[source, ...rest]: Parameters<typeof download>) =>
        download({ ...source, url: local(source.url), checksumUrl: local(source.checksumUrl) }, ...rest),
      );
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

    it('is not used with a wrong checksum; the error names the file to download by hand', async () => {
      sum = 'f'.repeat(64);
      const providing = provideTalosctl(() => undefined);
      await assert.rejects(providing, { name: 'CommandError', message: /PATH:\n {2}talosctl: https:.+\/talosctl-/ });
      assert.equal(process.env.PROX_OPS_TALOSCTL, undefined);
    });
  });

  describe('provider plugins', () => {
    beforeEach(() => {
      process.env.HOME = folder.path;
      const sdks = { '@muhlba91/pulumi-proxmoxve': 'proxmoxve', '@pulumiverse/talos': 'talos' };
      const others = { '@pulumi/command': 'command', '@pulumi/kubernetes': 'kubernetes' };
      for (const [sdk, name] of Object.entries({ ...sdks, ...others })) {
        mkdirSync(join(folder.path, 'node_modules', sdk), { recursive: true });
        const server = name === 'proxmoxve' ? { server: 'github://api.github.com/muhlba91' } : {};
        const manifest = { pulumi: { resource: true, name, version: '1.2.3', ...server } };
        writeFileSync(join(folder.path, 'node_modules', sdk, 'package.json'), JSON.stringify(manifest));
      }
      script(join(folder.path, 'pulumi/plugins/resource-command-v1.2.3'), 'pulumi-resource-command', '');
      script(join(folder.path, 'pulumi/plugins/resource-kubernetes-v1.0.0'), 'pulumi-resource-kubernetes', '');
      script(join(folder.path, 'bin'), 'pulumi-resource-talos', '');
      process.env.PATH = join(folder.path, 'bin');
    });

    it('are installed by Pulumi in the versions of their SDKs, unless the engine finds them', async () => {
      const commands: string[] = [];
      await installPlugins(folder.path, async (args) => `${commands.push(args.join(' '))}`, report);
      assert.deepEqual(commands, [
        'plugin install resource proxmoxve 1.2.3 --server github://api.github.com/muhlba91',
        'plugin install resource kubernetes 1.2.3',
      ]);
    });

    it('can be installed from an archive without a network', async () => {
      const offline = () => Promise.reject(new CommandError('pulumi plugin install failed:\nno such host'));
      await assert.rejects(
        installPlugins(folder.path, offline, report),
        /no such host\n.*proxmoxve 1\.2\.3 .*--file ARCHIVE/,
      );
    });
  });
});
