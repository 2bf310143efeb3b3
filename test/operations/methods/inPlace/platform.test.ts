import assert from 'node:assert/strict';
import { forPlatform } from '../../../../operations/src/methods/inPlace/platform';

describe('the installer of an upgrade in place', () => {
  const installer = (name: string) => `factory.talos.dev/${name}/${'a'.repeat(64)}:v1.13.8`;
  const on = (platform: string, image: string, node = {}) =>
    forPlatform({ node, session: { talos: { specs: () => Promise.resolve([{ platform }]) } } } as never, image);

  it('is that of the platform that the VM runs', async () => {
    assert.equal(await on('metal', installer('nocloud-installer')), installer('metal-installer'));
    assert.equal(await on('metal', installer('nocloud-installer-secureboot')), installer('metal-installer-secureboot'));
    assert.equal(await on('nocloud', installer('nocloud-installer')), installer('nocloud-installer'));
  });

  it('stays as the stack file has it for an own image, and for a machine without a VM', async () => {
    const own = 'registry.example.org/nocloud-installer/mine:v1.13.8';
    assert.equal(await on('metal', own), own);
    assert.equal(await on('metal', installer('nocloud-installer'), { metal: true }), installer('nocloud-installer'));
  });
});
