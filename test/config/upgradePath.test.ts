import assert from 'node:assert/strict';
import {
  differenceBetween,
  nextKubernetes,
  nextTalos,
  pathProblem,
  type NextStep,
} from '../../config/releases/upgradePath';

describe('the upgrade path', () => {
  const words = (steps: NextStep[]) =>
    steps.map(({ releases, after }) => (after ? `${releases} after ${after}` : releases));

  it('distinguishes patch, minor and major upgrades, and downgrades', () => {
    const cases = { none: 'v1.11.3', patch: 'v1.11.10', minor: 'v1.12.0', major: 'v2.0.0', older: 'v1.11.2' };
    for (const [difference, to] of Object.entries(cases)) assert.equal(differenceBetween('v1.11.3', to), difference);
    assert.equal(differenceBetween('v1.12.0-rc.1', 'v1.12.0'), 'patch');
  });

  it('allows patches of Talos in place and the next minor by replacement', () => {
    assert.deepEqual(nextTalos({ talos: 'v1.11.3', kubernetes: 'v1.34.1' }), [
      { releases: 'v1.11.x', how: 'in place' },
      { releases: 'v1.12.x', how: 'replaces nodes' },
    ]);
  });

  it('allows patches of Kubernetes in place, too', () => {
    const steps = nextKubernetes({ talos: 'v1.12.4', kubernetes: 'v1.34.1' });
    assert.deepEqual(
      steps.map(({ how }) => how),
      ['in place', 'replaces nodes'],
    );
  });

  it('names the Kubernetes or Talos upgrade that must come first', () => {
    assert.deepEqual(words(nextTalos({ talos: 'v1.11.3', kubernetes: 'v1.29.4' })), [
      'v1.11.x',
      'v1.12.x after Kubernetes v1.30 to v1.35 with Talos v1.12.0',
    ]);
    assert.deepEqual(words(nextKubernetes({ talos: 'v1.11.3', kubernetes: 'v1.34.1' })), [
      'v1.34.x',
      'v1.35.x after Talos v1.12.x',
    ]);
    assert.deepEqual(words(nextKubernetes({ talos: 'v1.12.4', kubernetes: 'v1.34.1' })), ['v1.34.x', 'v1.35.x']);
  });

  it('proposes no unknown release', () => {
    assert.deepEqual(words(nextTalos({ talos: 'v1.16.0', kubernetes: 'v1.36.0' })), ['v1.16.x']);
    assert.deepEqual(words(nextKubernetes({ talos: 'v1.16.0', kubernetes: 'v1.38.0' })), ['v1.38.x']);
  });

  it('refuses to skip a minor release or the first release of a major one', () => {
    assert.match(pathProblem('Talos', 'v1.11.3', 'v1.13.0') ?? '', /minor .* v1\.12\.x/);
    assert.match(pathProblem('Talos', 'v1.11.3', 'v2.1.0') ?? '', /major .* v2\.0\.x/);
    for (const to of ['v1.11.9', 'v1.12.0', 'v2.0.3', 'v1.10.0'])
      assert.equal(pathProblem('Talos', 'v1.11.3', to), undefined, to);
  });
});
