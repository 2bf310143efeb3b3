import assert from 'node:assert/strict';
import { statusText } from '../../../driver/cli/commands/status';
import type { Situation } from '../../../driver/cli/situation/read';
import type { StackStatus } from '../../../driver/plan/stackStatus';
import { driftOf } from '../../../driver/plan/drift/drift';

describe('what status says below its table', () => {
  const OUTDATED = { drifts: [driftOf({ node: 'w1', of: 'release', setting: 'talos' }, 'v1.12.4', 'v1.13.0')] };

  function lines(status: Partial<StackStatus>, situation?: Situation): string[] {
    const all = { nodes: [], state: { nodes: [] }, installed: {}, drifts: [], unread: [], ...status };
    return statusText(all, situation)
      .split('\n')
      .filter((line) => !/^[┌│├└]/.test(line));
  }

  it('names roll for nodes that are outdated', () => {
    assert.deepEqual(lines(OUTDATED), [
      'These nodes differ from the stack file:',
      '  w1: Talos v1.12.4, wanted v1.13.0',
      'To update them: npx prox-ops roll',
      'No rollout is in progress.',
    ]);
  });

  it('does not advise roll for a node that does not answer', () => {
    assert.deepEqual(lines({ unread: ['w1'] }), [
      'w1 could not be compared with the stack file, because Talos or Proxmox did not answer. To see why: npx prox-ops verify',
      'No rollout is in progress.',
    ]);
  });

  it('names both ways out of a change by hand, and not a plain roll', () => {
    const ways = { keep: { text: 'To keep it, edit' }, undo: { text: 'To undo it: this' } };
    assert.deepEqual(lines({ drifts: [{ ...OUTDATED.drifts[0]!, ways }] }), [
      '1 warning:',
      '  ! w1 runs Talos v1.12.4, but the stack file has v1.13.0. That was changed outside of prox-ops.',
      '    To keep it, edit',
      '    To undo it: this',
      'No rollout is in progress.',
    ]);
  });

  it('does not call all nodes up to date while one is not finished', () => {
    const lease = { holder: '', inProgress: [{ node: 'w1', step: 'join' }] };
    assert.deepEqual(lines({ state: { nodes: [], lease } as unknown as StackStatus['state'] }), [
      'A rollout was interrupted. w1 (last step: join) is out of service.',
    ]);
  });

  it('calls the nodes of a drained host up to date', () => {
    const state = { nodes: [], lease: { inProgress: [{ node: 'w1' }] } } as unknown as StackStatus['state'];
    const next: Situation['next'] = ['Afterwards', 'host resume pve2'];
    const [first] = lines({ state }, { kind: 'host drained', cause: 'the host pve2 is drained', next });
    assert.equal(first, 'All nodes are up to date.');
  });

  it('says that a node which was rolled back does not follow the active release', () => {
    assert.deepEqual(lines({ kept: ['w1'] }).slice(0, 2), [
      'All nodes are up to date.',
      'The stack file keeps w1 on the previous release. To let it follow the active release: npx prox-ops rollback w1 --clear',
    ]);
  });

  it('names only the command of the situation if there is one', () => {
    const next: Situation['next'] = ['Afterwards', 'host resume pve2'];
    const shown = lines(OUTDATED, { kind: 'host drained', cause: 'the host pve2 is drained', next });
    assert.deepEqual(shown.slice(2), ['The host pve2 is drained. Afterwards: npx prox-ops host resume pve2']);
  });

  it('still shows the nodes if LINSTOR does not answer', () => {
    assert.deepEqual(lines({ linstorTrouble: 'no pod is ready' }), [
      'All nodes are up to date.',
      'No rollout is in progress.',
      'The controller of LINSTOR does not answer: no pod is ready.',
    ]);
  });
});
