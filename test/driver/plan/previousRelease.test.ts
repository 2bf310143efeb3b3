import assert from 'node:assert/strict';
import type { PlannedNode } from '../../../driver/plan/rollPlan';
import { previousReleaseFindings } from '../../../driver/plan/rules/previousRelease';
import { production } from '../../support/stack-files';

/** @param kept a node that the stack file keeps on the inactive slot. */
function found(action: PlannedNode['action'], talos: string, kept?: string) {
  const config = structuredClone(production());
  const slot = (version: string) => ({ talos: version, kubernetes: 'v1.34.1' });
  config.releases = { active: 'a', a: slot('v1.13.9'), b: slot('v1.13.8') };
  if (kept) config.nodes[kept]!.release = 'b';
  const nodes = [{ name: 'k8s-work-1', action, ran: { ...slot(talos), schematic: 'abc' } }];
  return previousReleaseFindings(config, nodes).map(({ severity, code, object }) => [severity, code, object]);
}

describe('the release that a node runs', () => {
  it('gets a warning if no slot has it, and another node needs the inactive slot', () => {
    assert.deepEqual(found('replace', 'v1.13.7', 'k8s-work-2'), [
      ['warning', 'previous-release-missing', 'Talos v1.13.7'],
    ]);
  });

  it('gets none if a slot has it or can get it, or if the way back needs no template', () => {
    assert.deepEqual(found('replace', 'v1.13.8', 'k8s-work-2'), []);
    assert.deepEqual(found('replace', 'v1.13.7'), []);
    assert.deepEqual(found('upgrade', 'v1.13.7', 'k8s-work-2'), []);
  });
});
