import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { minorOf, TESTED_TALOS } from '../../config/releases/versions';
import { pins } from '../../config/shapes/pins';
import { NEWEST } from '../../lab/real/site';
import { REPOSITORY } from '../support/stack-files';

describe('the Talos that init proposes', () => {
  const proposed = minorOf(pins().release.talos);

  it('is the minor release that the gate runs on real nodes', () => {
    assert.equal(proposed, minorOf(NEWEST.talos));
    assert.ok(existsSync(join(REPOSITORY, `lab/real/go/talos-${proposed}/go.mod`)));
    // `startWith` would take an older release.
    assert.match(readFileSync(join(REPOSITORY, 'test/real/rollout.test.ts'), 'utf8'), /RealLab\.start\(/);
  });

  it('gets no warning that it is untested, and no later one counts as tested', () =>
    assert.equal(TESTED_TALOS, proposed));
});
