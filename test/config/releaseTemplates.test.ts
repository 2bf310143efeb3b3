import assert from 'node:assert/strict';
import { planCluster } from '../../config/plan';
import { releaseTemplates } from '../../config/automation/releaseTemplates';
import type { StackConfig } from '../../config/schema';
import { production } from '../support/stack-files';

function templates(change: (config: StackConfig) => void = () => undefined) {
  const config = production();
  change(config);
  return releaseTemplates(config, planCluster(config), 'argo');
}

/** @returns the kinds whose content differs after the change. */
function changedBy(change: (config: StackConfig) => void): string[] {
  const before = templates();
  return templates(change)
    .filter(({ data }, index) => JSON.stringify(data) !== JSON.stringify(before[index]?.data))
    .map(({ metadata }) => metadata.name);
}

describe('templates of a release', () => {
  it('are applied in waves: templates, workers, control planes', () => {
    assert.deepEqual(
      templates().map(({ metadata }) => [metadata.name, metadata.annotations['argocd.argoproj.io/sync-wave']]),
      [
        ['prox-ops-machine', '-2'],
        ['prox-ops-worker', '-1'],
        ['prox-ops-controlplane', '0'],
      ],
    );
  });

  const [WORKER, CONTROL_PLANE] = ['prox-ops-worker', 'prox-ops-controlplane'];
  const next = { active: 'b', b: { talos: 'v1.12.4', kubernetes: 'v1.34.1' } };
  // Only a change of the control planes' template starts a rollout.
  const CHANGES: [what: string, change: (config: StackConfig) => void, changed: string[]][] = [
    ['a new release', ({ releases }) => Object.assign(releases, next), ['prox-ops-machine', WORKER, CONTROL_PLANE]],
    ['the memory of workers', ({ roles }) => (roles.worker.memory = 16384), [WORKER]],
    ['an extension that only workers have', ({ talos }) => talos.extensions.gpu.pop(), [WORKER]],
    ['a removed worker', ({ nodes }) => delete nodes['k8s-work-16'], [WORKER]],
    ['a patch of workers', ({ talos }) => talos.patches.worker.push({ machine: { udev: { rules: [] } } }), [WORKER]],
    ['the cores of control planes', ({ roles }) => (roles.controlplane.cores = 8), [CONTROL_PLANE]],
    ['another order of extensions', ({ talos }) => talos.extensions.gpu.reverse(), []],
    [
      'another order of nodes',
      (config) => (config.nodes = Object.fromEntries(Object.entries(config.nodes).reverse())),
      [],
    ],
  ];
  for (const [what, change, changed] of CHANGES)
    it(`change only where needed for ${what}`, () => assert.deepEqual(changedBy(change), changed));
});
