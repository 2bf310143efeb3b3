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

  it('all change with a new release', () => {
    const all = ['prox-ops-machine', 'prox-ops-worker', 'prox-ops-controlplane'];
    assert.deepEqual(
      changedBy(({ releases }) => {
        releases.b = { talos: 'v1.12.4', kubernetes: 'v1.34.1' };
        releases.active = 'b';
      }),
      all,
    );
  });

  it('do not change for control planes when only workers change, so that no rollout starts', () => {
    const worker = ['prox-ops-worker'];
    assert.deepEqual(
      changedBy(({ roles }) => (roles.worker.memory = 16384)),
      worker,
    );
    assert.deepEqual(
      changedBy(({ talos }) => talos.extensions.gpu.pop()),
      worker,
    );
    assert.deepEqual(
      changedBy(({ nodes }) => {
        delete nodes['k8s-work-16'];
      }),
      worker,
    );
    assert.deepEqual(
      changedBy(({ talos }) => talos.patches.worker.push({ machine: { udev: { rules: [] } } })),
      worker,
    );
  });

  it('do not change for workers when only control planes change', () => {
    assert.deepEqual(
      changedBy(({ roles }) => (roles.controlplane.cores = 8)),
      ['prox-ops-controlplane'],
    );
  });

  it('do not depend on the order in the stack file', () => {
    assert.deepEqual(
      changedBy((config) => {
        config.talos.extensions.gpu.reverse();
        config.nodes = Object.fromEntries(Object.entries(config.nodes).reverse());
      }),
      [],
    );
  });
});
