import assert from 'node:assert/strict';
import { stringify } from 'yaml';
import { hasContentsOf } from '../../../driver/plan/machines/image';

describe('an image with another id than the schematic', () => {
  const extensions = ['siderolabs/drbd', 'siderolabs/i915'];
  const schematic = stringify({
    customization: { extraKernelArgs: ['-net.ifnames'], systemExtensions: { officialExtensions: extensions } },
  });
  const live = { schematic: 'other', extensions, kernelArgs: [] };

  it('counts as the same if it only lacks the argument that names NICs', () =>
    assert.ok(hasContentsOf(live, schematic)));

  for (const [what, other] of Object.entries({
    'lacks an extension': { extensions: ['siderolabs/drbd'] },
    'has a further extension': { extensions: [...extensions, 'siderolabs/zfs'] },
    'has a kernel argument': { kernelArgs: ['mitigations=off'] },
    'has another boot loader': { customization: { bootloader: 'grub' } },
  }))
    it(`differs if it ${what}`, () => assert.ok(!hasContentsOf({ ...live, ...other }, schematic)));
});
