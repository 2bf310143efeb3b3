import assert from 'node:assert/strict';
import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { readdirSync, readFileSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { dirname, join } from 'node:path';
import { createInterface } from 'node:readline';
import { ensureSpecs, ensureTools, type EnsureOptions } from '../../../tools/ensure';
import { withLock } from '../../../tools/lock';
import type { ToolEvent } from '../../../tools/progress';
import type { ToolSpec } from '../../../tools/spec';
import { fakeTool, restoredEnvironment, script, summarize, temporaryFolder } from '../../tools/fakes';

describe('ensureTools', () => {
  const folder = temporaryFolder();
  restoredEnvironment();
  let events: ToolEvent[];
  beforeEach(() => (events = []));

  const cacheDir = () => join(folder.path, 'cache');
  const ensure = (specs: ToolSpec[], options: EnsureOptions = {}) =>
    ensureSpecs(specs, { cacheDir: cacheDir(), progress: (event) => events.push(event), ...options });

  /** Installs a tool and discards the events. @returns its path. */
  async function install(spec: ToolSpec): Promise<string> {
    const path = (await ensure([spec])).get(spec.name);
    assert.ok(path !== undefined);
    events.length = 0;
    return path;
  }

  const versionOf = (program: string) => spawnSync(program, ['--version'], { encoding: 'utf8' }).stderr;

  describe('building', () => {
    it('builds a program once, and caches it by version and recipe', async () => {
      const spec = fakeTool(folder.path, 'a');
      const path = await install(spec);
      assert.match(path, /\/cache\/tools\/a\/v1\.2\.3-[0-9a-f]{12}\/a$/);
      assert.equal(versionOf(path), 'fake v1.2.3\n');
      assert.equal((await ensure([spec])).get('a'), path);
      assert.deepEqual(summarize(events), ['cache a', 'finished']);
    });

    it('rebuilds it when the recipe changes', async () => {
      const spec = fakeTool(folder.path, 'a');
      const first = await install(spec);
      writeFileSync(join(spec.recipe.moduleDir, 'go.sum'), '');
      assert.equal(await install(spec), first);
      writeFileSync(join(spec.recipe.moduleDir, 'go.mod'), 'module prox-ops.test/a\n\ngo 1.22\n');
      assert.notEqual(await install(spec), first);
    });

    it("ignores the user's Go settings that would change the program", async () => {
      Object.assign(process.env, { GOFLAGS: '-mod=vendor', GOOS: 'plan9', GOWORK: '/nowhere' });
      assert.equal(versionOf(await install(fakeTool(folder.path, 'a'))), 'fake v1.2.3\n');
    });

    it('lets the compiler collect garbage only at a memory limit, unless the user has other settings', async () => {
      const failing = 'echo "$GOGC $GOMEMLIMIT" >&2; exit 1';
      script(folder.path, 'go', `if [ "$1" = env ]; then echo go1.26.1; echo linux; echo amd64; else ${failing}; fi`);
      process.env = { PATH: folder.path };
      await assert.rejects(ensure([fakeTool(folder.path, 'a')]), /\noff 1500MiB$/);
      process.env['GOMEMLIMIT'] = '500MiB';
      await assert.rejects(ensure([fakeTool(folder.path, 'a')]), /\noff 500MiB$/);
    });

    it("reports a failed build with the compiler's errors", async () => {
      const spec = fakeTool(folder.path, 'a', { source: 'package main\n\nfunc main() { undefinedThing() }\n' });
      await assert.rejects(ensure([spec]), { name: 'ToolsError', message: /a: the build failed[^]*undefinedThing/ });
      assert.deepEqual(summarize(events), ['will build a', 'building a', 'failed a']);
    });

    it('rejects a program that reports another version', async () => {
      const spec = fakeTool(folder.path, 'a', { reports: 'v0.9.0' });
      await assert.rejects(ensure([spec]), /v1\.2\.3 was not installed, .* has the version v0\.9\.0/);
    });
  });

  describe('an incomplete cache entry', () => {
    it('is rebuilt when an earlier run was interrupted', async () => {
      const spec = fakeTool(folder.path, 'a');
      const path = await install(spec);
      rmSync(path);
      rmSync(join(dirname(path), 'complete.json'));
      writeFileSync(join(dirname(path), 'partial-1'), 'half a program');
      assert.equal(await install(spec), path);
      assert.equal(versionOf(path), 'fake v1.2.3\n');
      assert.deepEqual(readdirSync(dirname(path)).sort(), ['a', 'complete.json']);
    });

    it('is rebuilt when the program is truncated, or the stamp is invalid', async () => {
      const spec = fakeTool(folder.path, 'a');
      const path = await install(spec);
      for (const file of [path, join(dirname(path), 'complete.json')]) {
        truncateSync(file, 4);
        await ensure([spec]);
        assert.deepEqual(summarize(events.splice(0)), ['will build a', 'building a', 'build a', 'finished']);
        assert.equal(versionOf(path), 'fake v1.2.3\n');
      }
    });
  });

  describe('two runs at the same time', () => {
    const program = ['--require', 'tsx/cjs', join(__dirname, '../../tools/ensure-child.ts')];
    const start = (spec: ToolSpec) =>
      spawn(process.execPath, [...program, cacheDir(), JSON.stringify(spec)], { stdio: ['ignore', 'pipe', 'inherit'] });

    async function eventsOf(
      child: ChildProcess,
      onEvent: (event: ToolEvent) => void = () => undefined,
    ): Promise<string[]> {
      assert.ok(child.stdout);
      const closed = once(child, 'close');
      const seen: ToolEvent[] = [];
      for await (const line of createInterface({ input: child.stdout })) {
        const event = JSON.parse(line) as ToolEvent;
        seen.push(event);
        onEvent(event);
      }
      assert.deepEqual((await closed)[0], 0);
      return summarize(seen);
    }

    it('build a tool once', async () => {
      const spec = fakeTool(folder.path, 'a');
      const [one, two] = await Promise.all([eventsOf(start(spec)), eventsOf(start(spec))]);
      const all = [...one, ...two];
      assert.equal(all.filter((text) => text === 'build a').length, 1);
      assert.equal(all.filter((text) => text === 'cache a').length, 1);
    });

    it('wait for each other, and report the process they wait for', async () => {
      const spec = fakeTool(folder.path, 'a');
      const path = await install(spec);
      rmSync(path);
      let child: Promise<string[]> | undefined;
      const waiting = await withLock(
        dirname(path),
        {},
        () =>
          new Promise<ToolEvent>(
            (resolve) => (child = eventsOf(start(spec), (event) => event.kind === 'phase' && resolve(event))),
          ),
      );
      assert.deepEqual(await child, ['will build a', 'waiting a', 'building a', 'build a', 'finished']);
      assert.ok(waiting.kind === 'phase' && waiting.detail.includes(`process ${process.pid} `));
    });
  });

  describe('PATH', () => {
    const onPath = (...folders: string[]) => (process.env['PATH'] = [...folders, process.env['PATH']].join(':'));
    const bin = (name: string) => join(folder.path, name);

    it('is used when it has a compatible version, even after an incompatible one', async () => {
      script(bin('old'), 'a', 'echo fake v1.1.0');
      script(bin('broken'), 'a', 'exit 3');
      const compatible = script(bin('new'), 'a', 'echo fake v1.2.9');
      onPath(bin('old'), bin('broken'), bin('new'));
      assert.equal((await ensure([fakeTool(folder.path, 'a')])).get('a'), compatible);
      assert.deepEqual(summarize(events), ['path a', 'finished']);
    });

    it('is ignored when it only has incompatible versions', async () => {
      script(bin('old'), 'a', 'echo fake v1.1.0');
      onPath(bin('old'));
      await ensure([fakeTool(folder.path, 'a')]);
      assert.deepEqual(summarize(events), ['will build a', 'building a', 'build a', 'finished']);
    });

    it('is ignored with PROX_OPS_TOOLS_FROM_PATH=0', async () => {
      script(bin('new'), 'a', `touch ${bin('was-run')}; echo fake v1.2.9`);
      onPath(bin('new'));
      process.env['PROX_OPS_TOOLS_FROM_PATH'] = '0';
      await ensure([fakeTool(folder.path, 'a')]);
      assert.deepEqual(summarize(events), ['will build a', 'building a', 'build a', 'finished']);
      assert.ok(!readdirSync(folder.path).includes('was-run'));
    });
  });

  describe('Go', () => {
    it('is reported as missing once for all tools, before anything is built', async () => {
      const specs = [fakeTool(folder.path, 'a'), fakeTool(folder.path, 'b', { go: '1.26.1' })];
      process.env['PATH'] = folder.path;
      await assert.rejects(ensure(specs), {
        name: 'ToolsError',
        message: /a v1\.2\.3, b v1\.2\.3: .*Go >= 1\.26\.1, .*has none/,
      });
    });

    it('is reported with its version when it is too old', async () => {
      script(join(folder.path, 'bin'), 'go', 'echo go1.20.1; echo linux; echo amd64');
      process.env['PATH'] = join(folder.path, 'bin');
      await assert.rejects(ensure([fakeTool(folder.path, 'a')]), /Go >= 1\.21, .*go1\.20\.1/);
    });

    it('is checked for all tools before the first is built', async () => {
      const specs = [fakeTool(folder.path, 'a'), fakeTool(folder.path, 'b', { go: '1.999' })];
      await assert.rejects(ensure(specs), /^ToolsError: b v1\.2\.3: .*needs Go >= 1\.999/);
      assert.deepEqual(summarize(events), ['failed b']);
    });

    it('is not needed for a program on PATH', async () => {
      const program = script(join(folder.path, 'bin'), 'a', 'echo fake v1.2.3');
      process.env['PATH'] = join(folder.path, 'bin');
      assert.equal((await ensure([fakeTool(folder.path, 'a')])).get('a'), program);
    });
  });

  describe('the official download', () => {
    const program = '#!/bin/sh\necho fake v1.2.3\n';
    const rightSum = createHash('sha256').update(program).digest('hex');
    const wrongSum = '0'.repeat(64);

    const results = () => summarize(events).filter((text) => !text.startsWith('downloading'));

    /** Serves the program and a checksum file; counts the requests. */
    async function site(
      checksum: string,
      use: (download: { url: string; checksumUrl: string }, requests: string[]) => Promise<void>,
    ) {
      const requests: string[] = [];
      const server = createServer((request, response) => {
        requests.push(request.url ?? '');
        response.end(request.url === '/a' ? program : checksum);
      });
      await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
      const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/a`;
      try {
        await use({ url, checksumUrl: `${url}.sha256` }, requests);
      } finally {
        server.closeAllConnections();
        await new Promise((resolve) => server.close(resolve));
      }
    }

    it('is used when it is available, and does not need Go', async () => {
      const spec = fakeTool(folder.path, 'a');
      process.env['PATH'] = folder.path;
      await site(rightSum, async (download) => {
        const path = (await ensure([{ ...spec, download }])).get('a') ?? '';
        assert.equal(readFileSync(path, 'utf8'), program);
        assert.deepEqual(results(), ['download a', 'finished']);
      });
    });

    it('is replaced by a build when its checksum does not match', async () => {
      await site(wrongSum, async (download) => {
        await ensure([{ ...fakeTool(folder.path, 'a'), download }]);
        const reported = results();
        assert.match(reported.shift() ?? '', /note a: no download: .*is damaged: its SHA-256/);
        assert.deepEqual(reported, ['will build a', 'building a', 'build a', 'finished']);
      });
    });

    it('is replaced by a build when the site is unreachable', async () => {
      let download: ToolSpec['download'];
      await site(rightSum, async (closedAfterwards) => void (download = closedAfterwards));
      await ensure([{ ...fakeTool(folder.path, 'a'), download }]);
      assert.match(results().join(), /^note a: no download: .* is unreachable.*,build a/);
    });

    it('and the cache are the only sources for a caller that wants no build', async () => {
      const [cached, published, other] = ['cached', 'a', 'other'].map((name) => fakeTool(folder.path, name));
      await install(cached!);
      await site(rightSum, async (download) => {
        await assert.rejects(ensure([cached!, { ...published!, download }, other!], { builds: false }), {
          name: 'ToolsError',
          message: /^other v1\.2\.3 .*no download$/,
        });
      });
      assert.deepEqual(results(), ['cache cached', 'download a']);
    });

    it('is not requested with PROX_OPS_TOOLS_DOWNLOAD=0', async () => {
      process.env['PROX_OPS_TOOLS_DOWNLOAD'] = '0';
      await site(rightSum, async (download, requests) => {
        await ensure([{ ...fakeTool(folder.path, 'a'), download }]);
        assert.deepEqual(requests, []);
        assert.ok(summarize(events).includes('build a'));
      });
    });
  });

  describe('invalid input', () => {
    it('lists the known tools for an unknown one', async () => {
      await assert.rejects(ensureTools(['helm' as 'etcd']), /unknown tools helm; known: pulumi, /);
    });

    it('lists the valid values of an environment variable', async () => {
      process.env['PROX_OPS_TOOLS_FROM_PATH'] = 'no';
      await assert.rejects(ensureTools(['etcd']), /PROX_OPS_TOOLS_FROM_PATH: expected 0 .* 1 .*"no"/);
    });

    it('suggests PROX_OPS_CACHE when the cache is not writable', async () => {
      writeFileSync(join(folder.path, 'file'), '');
      const cache = join(folder.path, 'file', 'cache');
      await assert.rejects(ensure([fakeTool(folder.path, 'a')], { cacheDir: cache }), /Set PROX_OPS_CACHE/);
    });
  });
});
