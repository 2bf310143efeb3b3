import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { validate } from '../../../config/validate';
import { factoryList, unknownReleases } from '../../../driver/plan/rules/unknownReleases';
import { assertImageExists } from '../../../operations/src/vm/staleImage';
import { smallStack } from '../../support/small-stack';

describe('a Talos release or an extension that the image factory does not have', () => {
  let server: Server;
  let factory: string;

  before(async () => {
    server = createServer(({ url }, response) => {
      if (url === '/versions') response.end('["v1.14.6","v1.14.7","v1.14.8"]');
      else if (/^\/version\/v1\.14\.[78]\/extensions\/official$/.test(url ?? ''))
        response.end('[{"name":"siderolabs/zfs"}]');
      else response.writeHead(404).end('version v1.14.9 is not available\n');
    }).listen(0, '127.0.0.1');
    await once(server, 'listening');
    factory = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  });
  after(() => {
    server.closeAllConnections();
    server.close();
  });

  interface Case {
    op?: 'create' | 'delete';
    imageFactory?: string;
    standard?: string[];
    images?: object;
    upgrades?: true;
  }

  async function found(
    b: string,
    { op = 'create', imageFactory = factory, standard = [], images, upgrades }: Case = {},
  ) {
    const kubernetes = 'v1.36.3';
    const releases = { active: 'a', a: { talos: 'v1.14.8', kubernetes }, b: { talos: b, kubernetes, images } };
    const config = validate(smallStack({ releases, talos: { imageFactory, extensions: { standard } } }));
    const prepare = [{ name: `image-pve-standard-${b}`, ops: [op] }];
    const nodes = upgrades ? [{ name: 'c1', action: 'upgrade' as const }] : [];
    const findings = await unknownReleases({ prepare, nodes }, config, factoryList);
    return findings
      .map(
        ({ severity, code, message, found = message, next }) =>
          `${severity} '${code}': ${found}; ${next?.text ?? 'nothing to do'}`,
      )
      .join();
  }

  it('blocks the plan with the slot to delete', async () => {
    assert.match(await found('v1.14.9'), /^blocker 'release-unknown': .*Talos v1\.14\.9\.; .*delete releases\.b\.$/);
    assert.equal(await found('v1.14.7'), '');
  });

  it('blocks the plan with the name of the extension, also if a node only installs it', async () => {
    const standard = ['siderolabs/zfs', 'siderolabs/zsf', 'siderolabs/i915-ucode'];
    assert.match(
      await found('v1.14.7', { standard }),
      /^blocker 'extension-unknown': [^;]*siderolabs\/zsf for Talos v1\.14\.7\.;[^:]*$/,
    );
    assert.match(await found('v1.14.7', { standard, op: 'delete', upgrades: true }), /zsf for Talos v1\.14\.8/);
  });

  it('does not block if the factory builds no image, or has no list', async () => {
    assert.equal(await found('v1.14.9', { op: 'delete' }), '');
    assert.equal(await found('v1.14.9', { images: { standard: { installer: 'registry.example.org/talos:1' } } }), '');
    assert.equal(await found('v1.14.9', { imageFactory: `${factory}/mirror` }), '');
    assert.equal(await found('v1.14.6', { standard: ['siderolabs/zsf'] }), '');
  });

  it('stops an update with the slot to delete', async () => {
    await assert.rejects(assertImageExists(`${factory}/image/s/v1.14.9/x.raw`, 'b'), /delete releases\.b$/);
  });
});
