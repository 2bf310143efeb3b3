import assert from 'node:assert/strict';
import { commandAfter } from '@prox-ops/operations/runtime/findings/ways';
import { causesOf } from '@prox-ops/operations/diagnosis/causes';
import { statusText } from '../../../driver/cli/commands/status';
import { nodeLines } from '../../../driver/cli/commands/versions';
import { situation, type SituationFinding } from '../../../driver/cli/situation/read';
import { manualChange } from '../../../driver/plan/drift/manualChange';
import type { StackStatus } from '../../../driver/plan/stackStatus';
import { statusWith } from './sampleStatus';
import { linstorReport } from '@prox-ops/operations/systems/linstor/api';

describe('what status says below its table', () => {
  const OUTDATED = {
    edits: [{ node: 'w1', of: 'release', setting: 'talos', found: 'v1.12.4', wanted: 'v1.13.0' } as const],
  };

  const DRAINED = situation('host drained', 'pve2 is drained', commandAfter('Then', 'host', 'resume', 'pve2'));

  function lines(status: Partial<StackStatus>, found?: SituationFinding): string[] {
    return statusText(statusWith(status), found)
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

  it('says that roll removes a node that the stack file no longer has', () => {
    const edits = [{ node: 'w2', of: 'node', setting: 'node', found: 'present', wanted: undefined } as const];
    assert.match(lines({ edits }).join('\n'), /removes w2 from the cluster: npx prox-ops roll/);
  });

  it('does not advise roll for a node that does not answer', () => {
    const refused = lines({ unread: ['w1'], proxmoxTrouble: '401 Authentication failed' }).join('\n');
    assert.match(refused, /: 401 Authentication failed\. .*prox-ops plan\nNo rollout/);
    assert.match(lines({ unread: ['w1'] }).join('\n'), /^w1 .*prox-ops verify\nNo rollout.*$/);
  });

  it('names both ways out of a change by hand, and not a plain roll', () => {
    const ways = { keep: { text: 'To keep it, edit' }, undo: { text: 'To undo it: this' } };
    const text = lines({ manualChanges: [manualChange(OUTDATED.edits[0]!, ways)] }).join('\n');
    assert.match(text, /^1 warning:\n +! w1 .*v1\.12\.4.*v1\.13\.0.*\n +To keep it, edit\n +To undo it: this\n.*$/);
  });

  it('does not call all nodes up to date while one is not finished', () => {
    const lease = { holder: '', inProgress: [{ node: 'w1', step: 'join' }] };
    assert.deepEqual(lines({ state: { nodes: [], lease } as unknown as StackStatus['state'] }), [
      'A rollout was interrupted. w1 (last step: join) is out of service.',
    ]);
  });

  it('calls the nodes of a drained host up to date', () => {
    const state = { nodes: [], lease: { inProgress: [{ node: 'w1' }] } } as unknown as StackStatus['state'];
    assert.equal(lines({ state }, DRAINED)[0], 'All nodes are up to date.');
  });

  it('says that a node which was rolled back does not follow the active release', () => {
    const text = lines({ kept: ['w1'], held: ['w1'] }).join('\n');
    assert.match(text, /prox-ops rollback w1 --clear$/m);
    assert.doesNotMatch(text, /up to date/);
  });

  it('names only the command of the situation if there is one', () => {
    assert.deepEqual(
      lines(OUTDATED, DRAINED)
        .join('\n')
        .match(/npx .*/g),
      ['npx prox-ops host resume pve2'],
    );
  });

  it('agrees with versions on whether roll is the next step', () => {
    const advice = (status: Partial<StackStatus>, found?: SituationFinding) =>
      nodeLines(statusWith({ ...OUTDATED, ...status }), found).at(-1) ?? '';
    const causes = causesOf({
      kubernetes: { value: [] },
      nodes: [],
      storageApis: [linstorReport({ trouble: 'no pod is ready' })],
    });
    assert.equal(advice({}), 'To update them: npx prox-ops roll');
    for (const refused of [advice({ causes }), advice({}, DRAINED)]) assert.match(refused, /: npx prox-ops status$/);
  });

  it('names the cure of a cause that stops every rollout, instead of roll', () => {
    const causes = causesOf({
      kubernetes: { value: [] },
      nodes: [],
      storageApis: [linstorReport({ trouble: 'no pod is ready' })],
    });
    const text = lines({ ...OUTDATED, causes }).join('\n');
    assert.match(
      text,
      /^LINSTOR's controller does not answer.*: no pod is ready\.[^]*outages\.md[^]*w1: Talos v1\.12\.4/,
    );
    assert.doesNotMatch(text, /prox-ops roll/);
  });
});
