import assert from 'node:assert/strict';
import type { Harm } from '@prox-ops/operations/runtime/contract/permission';
import { runEnvironment } from '@prox-ops/operations/runtime/contract/runContext';
import type { ResourceHook } from '@pulumi/pulumi';
import { savedVariables } from '../support/variables';
import { configuration, Recording } from './support/recording';

describe('the hooks of a running node', () => {
  let recording: Recording;
  before(async () => {
    // A program that starts without a run's context takes itself for a direct update, whose hooks also ask the cluster.
    const restore = savedVariables();
    Object.assign(process.env, runEnvironment({ update: { isHeldToPlan: true } }));
    recording = await Recording.of(configuration()).finally(restore);
  });

  async function update(resource: string, upTo: Harm, [oldInputs, newInputs]: object[]) {
    const hook = recording.get(`k8s-work-1-${resource}`).opts.hooks?.beforeUpdate?.at(-1) as ResourceHook;
    const restore = savedVariables();
    Object.assign(
      process.env,
      runEnvironment({ update: { isHeldToPlan: true }, nodes: { 'k8s-work-1': { permission: { upTo } } } }),
    );
    await Promise.resolve(hook.callback({ oldInputs, newInputs } as never)).finally(restore);
  }

  it('let the provider stop its VM only if the plan says so', async () => {
    const memory = [4096, 8192].map((dedicated) => ({ memory: { dedicated } }));
    await assert.rejects(update('vm', 'drain', memory), /k8s-work-1 was not stopped[^]*prox-ops plan/);
    await update('vm', 'stop', memory);
    await update('vm', 'configure', [{ tags: ['a'] }, { tags: ['b'] }]);
  });

  it('let it get another configuration only if the plan says so', async () => {
    const labels = ['a', 'b'].map((zone) => ({
      machineConfigurationInput: `version: v1alpha1\nmachine: { nodeLabels: { zone: ${zone} } }`,
    }));
    await assert.rejects(update('config', 'nothing', labels), /k8s-work-1 keeps its configuration/);
    await update('config', 'configure', labels);
  });
});
