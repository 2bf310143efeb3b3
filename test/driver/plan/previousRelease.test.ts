import assert from 'node:assert/strict';
import type { PlannedNode } from '../../../driver/plan/plan';
import { previousReleaseFindings } from '../../../driver/plan/previousRelease';
import { production } from '../../support/stack-files';

function found(action: PlannedNode['action'], running: Record<string, string | undefined>) {
  const { releases } = production();
  const slot = (talos: string) => ({ ...releases[releases.active]!, talos });
  const nodes = Object.entries(running).map(([name, from]) => ({ name, action, from }));
  return previousReleaseFindings({ releases: { active: 'a', a: slot('v1.13.9'), b: slot('v1.13.8') } }, nodes);
}

describe('the release that a node runs', () => {
  it('gets one warning if no slot has it any more', () => {
    const [warning, ...more] = found('replace', { w1: 'v1.13.7', w2: 'v1.13.8', w3: 'v1.13.7' });
    assert.deepEqual([warning?.severity, warning?.object, more], ['warning', 'Talos v1.13.7', []]);
    assert.equal(warning!.code, 'previous-release-missing');
    assert.match(warning!.found, /^w1 and w3 /);
    assert.match(warning!.remedy, /v1\.13\.7 .* releases\.b/);
  });

  it('gets none if a slot has it, if it is not known, or if the way back needs no template', () => {
    assert.deepEqual(found('replace', { w1: 'v1.13.8', w2: 'v1.13.9', w3: undefined }), []);
    assert.deepEqual(found('upgrade', { w1: 'v1.13.7' }), []);
  });
});
