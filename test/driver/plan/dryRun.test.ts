import assert from 'node:assert/strict';
import { TalosError, type Talos } from '@prox-ops/operations/clients/talos';
import type { StackState } from '../../../driver/engine/state/state';
import { refuseInvalid } from '../../../driver/plan/dryRun';
import { Blocked } from '../../../driver/run/exit';

const MAIN = 'machine: { type: worker }\n';
const TRIM = `${MAIN}---\nkind: FilesystemTrimConfig\ninterval: soon\n`;

/** @returns the requests. */
async function asked(
  name: string,
  releases: Record<string, string>,
  text: string,
  answer?: Error,
  next = 'v1.14.8',
): Promise<string[]> {
  const requests: string[] = [];
  const applyConfiguration = (address: string, _: string, mode: string) => {
    requests.push(`${mode} ${address}`);
    return answer ? Promise.reject(answer) : Promise.resolve();
  };
  const systemUuid = (address: string) => Promise.resolve(address);
  const state = {
    ofNode: () => [],
    joinedNodes: () => Object.keys(releases).map((one) => ({ name: one, address: one, uuid: one, role: 'worker' })),
    releaseOf: (node: string) => ({ talos: releases[node] }),
  };
  const node = { name, role: 'worker', talos: 'v1.14.8', next };
  await refuseInvalid({ applyConfiguration, systemUuid } as Talos, state as unknown as StackState, node, text);
  return requests;
}

describe('the dry run of what talosctl cannot validate', () => {
  const releases = { a: 'v1.13.9', b: 'v1.14.8', c: 'v1.14.8' };

  it('asks the node, or else another one that can read it', async () => {
    assert.deepEqual(await asked('c', releases, TRIM), ['dry-run c']);
    assert.deepEqual(await asked('a', releases, TRIM), ['dry-run b']);
    assert.deepEqual(await asked('a', { a: 'v1.13.9' }, TRIM), []);
    assert.deepEqual(await asked('c', releases, MAIN), []);
  });

  it('stops the plan with the reason of Talos, but not for a node that does not answer', async () => {
    const refusal = new TalosError('other', 'rpc error: code = InvalidArgument desc = invalid duration');
    await assert.rejects(
      asked('c', releases, TRIM, refusal),
      (error) => error instanceof Blocked && error.message.includes('invalid duration'),
    );
    assert.deepEqual(await asked('c', releases, TRIM, new TalosError('unreachable', 'no answer')), [
      'dry-run c',
      'dry-run b',
    ]);
  });

  it('advises to add a setting after the upgrade that brings it', async () => {
    const refusal = new TalosError('other', 'rpc error: code = InvalidArgument desc = not registered');
    await assert.rejects(
      asked('c', releases, TRIM, refusal, 'v1.15.0'),
      /needs Talos v1\.15\.0, add it after the upgrade/,
    );
  });
});
