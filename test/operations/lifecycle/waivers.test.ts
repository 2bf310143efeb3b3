import assert from 'node:assert/strict';
import type { IdentityInputs } from '../../../operations/src/lifecycle/diff';
import { identityProvider, lifecycleProvider } from '../../../operations/src/lifecycle/providers';
import { UpdateMemory } from '../../../operations/src/lifecycle/updateMemory';
import { runEnvironment } from '../../../operations/src/runtime/contract/runContext';
import { World } from '../support/world';

describe('an accepted loss in a direct pulumi up', () => {
  /** The last update has stored the first list. The engine diffs another node, and then removes w1. */
  async function remove(stored: string[], inStackFile: string[]): Promise<void> {
    const [world, memory] = [new World(), new UpdateMemory()];
    const onNode = { key: 'kubernetes.io/hostname', operator: 'In', values: ['w1'] };
    world.kubernetes.put('/api/v1/persistentvolumes/photos', {
      metadata: { name: 'photos' },
      spec: {
        local: { path: '/var/photos' },
        claimRef: { namespace: 'media', name: 'photos' },
        nodeAffinity: { required: { nodeSelectorTerms: [{ matchExpressions: [onNode] }] } },
      },
      status: { phase: 'Bound' },
    });
    const inputs = (expendableVolumes: string[], metal?: true) => {
      const made = world.inputs('w1', metal && { metal, name: 'other' });
      return { ...made, settings: { ...made.settings, expendableVolumes } };
    };
    const identities = [inputs(stored, true), inputs(inStackFile, true)] as unknown as [IdentityInputs, IdentityInputs];
    // A preview does not ask the cluster for its lease.
    Object.assign(process.env, runEnvironment({ preview: { planOnly: true } }));
    await identityProvider(memory)
      .diff('', ...identities)
      .finally(() => delete process.env['PROX_OPS_RUN']);
    const { ctx, deps } = world.run('run-1');
    await world.clock.run(lifecycleProvider('turn', ctx, deps, memory).delete('', inputs(stored)));
  }

  it('counts as soon as the stack file names it', async () => {
    await assert.doesNotReject(remove([], ['media/photos@*']));
  });

  it('does not count without an id, although the stored inputs have it, too', async () => {
    await assert.rejects(remove(['media/photos'], ['media/photos']), {
      message: /Remove media\/photos from rollout.expendableVolumes[^]*\['media\/photos@\w{8}'\]/,
    });
  });

  it('no longer counts once the stack file has dropped it', async () => {
    await assert.rejects(remove(['media/photos@*'], []), {
      message: /media\/photos .* would be lost[^]*this keeps it: npx prox-ops roll/,
    });
  });
});
