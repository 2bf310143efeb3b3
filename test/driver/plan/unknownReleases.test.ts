import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { StackConfig } from '../../../config/schema';
import { factoryReleases, unknownReleases } from '../../../driver/plan/unknownReleases';
import { assertImageExists } from '../../../operations/src/vm/staleImage';

describe('a Talos release that the image factory does not have', () => {
  let server: Server;
  let factory: string;

  before(async () => {
    server = createServer(({ url }, response) => {
      if (url === '/versions') response.end('["v1.14.7","v1.14.8"]');
      else response.writeHead(404).end('version v1.14.9 is not available\n');
    }).listen(0, '127.0.0.1');
    await once(server, 'listening');
    factory = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  });
  after(() => {
    server.closeAllConnections();
    server.close();
  });

  const found = async (b: string, op: 'create' | 'delete', imageFactory = factory) => {
    const config = { releases: { active: 'a', a: { talos: 'v1.14.8' }, b: { talos: b } }, talos: { imageFactory } };
    const prepare = [{ name: `image-pve-standard-${b}`, ops: [op] }];
    const findings = await unknownReleases(prepare, config as StackConfig, factoryReleases);
    return findings.map(({ severity, found, remedy }) => `${severity}: ${found}; ${remedy}`).join();
  };

  it('blocks the plan with the slot to delete', async () => {
    assert.match(await found('v1.14.9', 'create'), /^blocker: .* has no Talos v1\.14\.9; .*delete releases\.b$/);
    assert.equal(await found('v1.14.7', 'create'), '');
  });

  it('does not block if no image is downloaded, or if the factory lists no releases', async () => {
    assert.equal(await found('v1.14.9', 'delete'), '');
    assert.equal(await found('v1.14.9', 'create', `${factory}/mirror`), '');
  });

  it('stops an update with the slot to delete', async () => {
    await assert.rejects(assertImageExists(`${factory}/image/s/v1.14.9/x.raw`, 'b'), /delete releases\.b$/);
  });
});
