import assert from 'node:assert/strict';
import { UNKNOWN } from '@prox-ops/operations/lifecycle/diff';
import { stringify } from 'yaml';
import { editedOutputs } from '../../../../driver/engine/state/deployment';
import type { PlannedResource } from '../../../../driver/engine/pulumi/enginePlan';
import { KUBECONFIG_TYPE, writtenEntry } from '../../../../driver/engine/state/stateEntries';
import { BOOTSTRAP_TYPE, CONFIGURATION_TYPE } from '../../../../driver/engine/state/state';

/** A preview's report of a Talos resource that is not in the state yet. */
function planned(type: string): PlannedResource {
  const [steps, inputDiff, dependencies, propertyDependencies, differences] = [['create'], {}, [], {}, {}];
  const outputs = { id: UNKNOWN, node: '10.0.0.1', endpoint: '10.0.0.1', resolvedApplyMode: 'auto' };
  const names = { urn: `urn:pulumi:prod::prox-ops::${type}::c1`, type, name: 'c1', custom: true, protect: false };
  const above = { parent: undefined, provider: undefined };
  return { ...names, ...above, steps, inputDiff, outputs, dependencies, propertyDependencies, differences };
}

describe('state entries that adopt writes', () => {
  const kubeconfig = stringify({
    'current-context': 'admin@home',
    contexts: [{ name: 'admin@home', context: { cluster: 'home', user: 'admin' } }],
    clusters: [{ name: 'home', cluster: { server: 'https://10.0.0.1:6443' } }],
    users: [{ name: 'admin', user: {} }],
  });

  for (const [type, id] of [
    [CONFIGURATION_TYPE, 'machine_configuration_apply'],
    [BOOTSTRAP_TYPE, 'machine_bootstrap'],
    [KUBECONFIG_TYPE, 'home'],
  ] as const)
    it(`have the id and the state version that the provider stores for ${type}`, () => {
      const entry = writtenEntry(planned(type), kubeconfig);
      assert.deepEqual([entry?.id, entry?.outputs?.id], [id, id], 'a preview does not know the id');
      assert.equal(entry?.outputs?.['__meta'], '{"schema_version":"1"}');
    });

  it('include the data disks and their sizes, so that the first update changes neither', () => {
    for (const [kind, name] of [
      ['DataDisk', 'k8s-work-1-data'],
      ['DataDiskSize', 'k8s-work-1-data-size'],
    ]) {
      const disk = { ...planned(`pulumi-nodejs:dynamic/prox-ops:${kind}`), name: name ?? '' };
      assert.equal(writtenEntry(disk, kubeconfig)?.id, 'k8s-work-1');
    }
  });

  it("lose the provider's record of Terraform's state when their outputs are edited", () => {
    assert.deepEqual(editedOutputs({ name: 'a', __pulumi_raw_state_delta: { obj: {} } }), { name: 'a' });
  });
});
