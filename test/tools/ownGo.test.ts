import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, readdirSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { gzipSync } from 'node:zlib';
import { pack } from 'tar-stream';
import { catalog } from '../../tools/catalog';
import { ensureSpecs } from '../../tools/ensure';
import { canBuild } from '../../tools/go';
import { PINNED_GO } from '../../tools/ownGo';
import type { ToolEvent } from '../../tools/progress';
import { fakeTool, restoredEnvironment, script, summarize, temporaryFolder } from './fakes';

/** Answers `go env`, and builds a program that prints the version of a fake tool. */
const goScript = (version: string): string => `[ "$1" = env ] && { printf '${version}\\nlinux\\namd64\\n'; exit; }
while [ "$1" != -o ]; do shift; done; printf '#!/bin/sh\\necho fake v1.2.3\\n' >"$2"`;

describe('a machine without a fitting Go', () => {
  const folder = temporaryFolder();
  restoredEnvironment();
  let server: Server;
  let [archive, checksum] = [Buffer.alloc(0), ''];
  let requests: string[];
  let events: ToolEvent[];

  const [bin, cache] = [() => join(folder.path, 'bin'), () => join(folder.path, 'cache')];

  const installed = () => readdirSync(join(cache(), 'go')).filter((name) => !name.endsWith('.lock'));

  beforeEach(async () => {
    const files = pack();
    files.entry({ name: 'go/bin/go', mode: 0o755 }, `#!/bin/sh\n${goScript('go1.26.8')}\n`);
    files.entry({ name: 'go/../../escaped' }, '');
    files.finalize();
    archive = gzipSync(await buffer(files));
    checksum = createHash('sha256').update(archive).digest('hex');
    [requests, events] = [[], []];
    server = createServer(({ url = '' }, response) => {
      requests.push(url);
      response.end(url.endsWith('.sha256') ? checksum : archive);
    });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    process.env['PATH'] = bin();
  });
  afterEach(() => {
    server.closeAllConnections();
    server.close();
  });

  function ensure(name = 'a'): Promise<Map<string, string>> {
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/go.tar.gz`;
    const go = { ...PINNED_GO, version: 'go1.26.8', download: { url, checksumUrl: `${url}.sha256` } };
    const progress = (event: ToolEvent) => void events.push(event);
    return ensureSpecs([fakeTool(folder.path, name, { go: '1.26.6' })], { cacheDir: cache(), go, progress });
  }

  it('downloads the pinned Go once, and builds with it although an old one is on PATH', async () => {
    script(bin(), 'go', goScript('go1.20.1'));
    await ensure('a');
    await ensure('b');
    assert.deepEqual(requests, ['/go.tar.gz.sha256', '/go.tar.gz']);
    assert.deepEqual(summarize(events).slice(0, 4), ['downloading a', 'will build a', 'building a', 'build a']);
    assert.deepEqual(installed(), ['go1.26.8']);
  });

  it('keeps nothing of a damaged download, and says why it has no Go', async () => {
    checksum = '0'.repeat(64);
    await assert.rejects(ensure(), /needs Go >= 1\.26\.6, and this machine has none/);
    assert.match(summarize(events).join('\n'), /could not be installed: .* is damaged.*; micromamba is not installed/);
    assert.deepEqual(installed(), []);
  });

  it('lets the Go of conda-forge fetch the pinned one if there is no download', async () => {
    checksum = '0'.repeat(64);
    const pinned = script(folder.path, 'pinned', goScript('go1.26.8'));
    const fetches = `root=$GOMODCACHE/$GOTOOLCHAIN; /bin/mkdir -p $root/bin; /bin/cp ${pinned} $root/bin/go; echo $root`;
    const packaged = script(folder.path, 'packaged', fetches);
    script(bin(), 'micromamba', `/bin/mkdir -p "$4/bin"; /bin/cp ${packaged} "$4/bin/go"`);
    assert.ok(existsSync((await ensure()).get('a') ?? ''));
    assert.deepEqual(installed(), ['go1.26.8']);
  });

  it('gets none if downloads are off', async () => {
    process.env['PROX_OPS_TOOLS_DOWNLOAD'] = '0';
    await assert.rejects(ensure(), /needs Go/);
    assert.deepEqual(requests, []);
  });

  it('can build every tool with the pinned Go', () => {
    const go = { program: 'go', version: PINNED_GO.version, platform: 'linux/amd64' };
    const unbuildable = Object.values(catalog()).filter(({ recipe }) => !canBuild(go, recipe));
    assert.deepEqual(
      unbuildable.map(({ name }) => name),
      [],
    );
  });
});
