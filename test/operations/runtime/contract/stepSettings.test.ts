import assert from 'node:assert/strict';
import { lacksGuard, refuseUnguarded } from '../../../../operations/src/lifecycle/diff';
import type { ClusterAccess } from '../../../../operations/src/runtime/contract/contract';
import { DEFAULT_SETTINGS, guardedPools } from '../../../../operations/src/runtime/contract/settings';
import { runEnvironment, type StepSettings } from '../../../../operations/src/runtime/contract/runContext';
import { withStepSettings } from '../../../../operations/src/step/step';
import { World } from '../../support/world';

const LINSTOR = { namespace: 'piraeus-datastore', selector: 'app=controller' };
const made = (linstor: ClusterAccess['linstor'], pool: string) => {
  const inputs = new World().inputs('w1');
  const access = { ...inputs.access };
  delete access.linstor;
  const settings = { ...DEFAULT_SETTINGS, linstorStoragePool: pool };
  return { ...inputs, settings, access: { ...access, ...(linstor && { linstor }) } };
};
const run = (steps: StepSettings) => runEnvironment({ update: { steps } });

describe('operations/stepSettings', () => {
  it('leaves the settings that a resource was created with, when no run passes others', () => {
    const inputs = made(LINSTOR, 'thick');
    assert.equal(withStepSettings(inputs, {}), inputs);
    assert.equal(withStepSettings(inputs, runEnvironment({ runId: 'r' })), inputs);
  });

  it('uses the settings of the run, and drops those that the stack file no longer has', () => {
    const settings = { ...DEFAULT_SETTINGS, linstorStoragePool: 'thick', evictUnmanagedPods: true, drainTimeout: 900 };
    const probing = made(LINSTOR, 'thick');
    const inputs = { ...probing, settings: { ...probing.settings, probeImage: 'registry.example/agnhost:1' } };
    const settled = withStepSettings(inputs, run({ settings, linstor: { ...LINSTOR, namespace: 'elsewhere' } }));
    assert.deepEqual(settled.settings, settings);
    assert.equal(settled.access.linstor?.namespace, 'elsewhere');
    assert.equal(settled.access.kubeconfig, inputs.access.kubeconfig);
  });

  it('guards both the pool that the node joined with and the one in the stack file', () => {
    const settings = { ...DEFAULT_SETTINGS, linstorStoragePool: 'other' };
    const settled = withStepSettings(made(LINSTOR, 'thick'), run({ settings, linstor: LINSTOR }));
    assert.deepEqual(guardedPools(settled.settings), ['other', 'thick']);
  });

  it('guards a node that joined before the stack had LINSTOR', () => {
    const settings = { ...DEFAULT_SETTINGS, linstorStoragePool: 'thin' };
    const settled = withStepSettings(made(undefined, 'thick'), run({ settings, linstor: LINSTOR }));
    assert.deepEqual(settled.access.linstor, LINSTOR);
    assert.equal(settled.settings.linstorStoragePool, 'thin');
  });

  it('still guards a node after the section linstor was removed from the stack file', () => {
    const settled = withStepSettings(made(LINSTOR, 'thick'), run({ settings: DEFAULT_SETTINGS }));
    assert.deepEqual(settled.access.linstor, LINSTOR);
    assert.ok(guardedPools(settled.settings).includes('thick'));
  });

  it('refuses a direct update that would delete a node without the guard', () => {
    const now = made(LINSTOR, 'thick');
    const off = { ...now, settings: { ...now.settings, linstorGuardEnabled: false } };
    for (const before of [made(undefined, 'thick'), off]) assert.equal(lacksGuard(before, now), true);
    for (const after of [off, now]) assert.equal(lacksGuard(now, after), false);
    assert.throws(() => refuseUnguarded('w1', {}), /w1 .*LINSTOR guard.*\n.*npx prox-ops roll$/);
    refuseUnguarded('w1', runEnvironment({ preview: { planOnly: true } }));
    refuseUnguarded('w1', run({ settings: now.settings, linstor: LINSTOR }));
  });
});
