import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import talos from '../../sdks/talos/package.json';

export interface PublishedSdk {
  /** The line of an .npmrc that sends only the scope of the Talos SDK to this registry. */
  npmrc: string;
  close(): void;
}

/** A registry on this machine with a made-up `@pulumiverse/talos` in these versions. Each exports `published VERSION`. */
export async function publishSdk(folder: string, versions: string[]): Promise<PublishedSdk> {
  const { name } = talos;
  mkdirSync(join(folder, 'package'), { recursive: true });
  const tarballs = new Map(
    versions.map((version) => {
      writeFileSync(join(folder, 'package/package.json'), JSON.stringify({ name, version }));
      writeFileSync(join(folder, 'package/index.js'), `module.exports = 'published ${version}';`);
      return [`/${version}.tgz`, execFileSync('tar', ['-cz', 'package'], { cwd: folder })];
    }),
  );
  const server = createServer(({ url = '', headers: { host } }, response) => {
    const manifestOf = (version: string) => ({ name, version, dist: { tarball: `http://${host}/${version}.tgz` } });
    const list = { name, versions: Object.fromEntries(versions.map((version) => [version, manifestOf(version)])) };
    response.setHeader('cache-control', 'no-store').end(tarballs.get(url) ?? JSON.stringify(list));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  return { npmrc: `@pulumiverse:registry=http://127.0.0.1:${port}/\n`, close: () => void server.close() };
}
