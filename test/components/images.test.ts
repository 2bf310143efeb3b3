import assert from 'node:assert/strict';
import { configuration, Recording } from './support/recording';

describe('boot images', () => {
  for (const [imageFormat, ending] of [
    ['qcow2', '.qcow2'],
    [undefined, '.raw'],
  ] as const)
    it(`are ${ending} files with imageFormat ${imageFormat}, and may take hours to download`, async () => {
      const recording = await Recording.of(configuration((raw) => void Object.assign(raw.talos, { imageFormat })));
      const { inputs, opts } = recording.get('image-baldar-standard-v1.11.3');
      assert.ok(inputs.url.endsWith(ending) && inputs.fileName.endsWith(ending));
      assert.ok(inputs.uploadTimeout > 3600);
      // An image that was downloaded with another limit must not differ.
      assert.deepEqual(opts.ignoreChanges, ['uploadTimeout']);
    });
});
