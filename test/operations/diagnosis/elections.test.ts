import assert from 'node:assert/strict';
import type { DiagnosisFacts } from '../../../operations/src/diagnosis/facts';
import { electionSigns } from '../../../operations/src/diagnosis/signs/elections';

const NOW = Date.parse('2026-10-01T10:00:00Z');

async function textsWith(count: number, seconds: number): Promise<string[]> {
  const log = Array.from({ length: count }, (_, index) =>
    JSON.stringify({
      level: 'info',
      ts: new Date(NOW - (count - index) * seconds * 1000).toISOString(),
      msg: `raft.node: 8e9e05c52164694d elected leader 91bc3c398fb3c146 at term ${index + 2}`,
    }),
  );
  const facts = { nodes: [{ member: { name: 'c1' }, etcd: { value: { raftTerm: count + 1 } } }] } as DiagnosisFacts;
  return (await electionSigns({ logs: () => Promise.resolve(log) }, facts, NOW)).map(({ text }) => text);
}

describe('the elections of etcd', () => {
  it('are named if there were many lately', async () => {
    assert.deepEqual(await textsWith(30, 16), ['A leader was elected 18 times in the last 5 minutes.']);
  });

  it('are not named at the pace of a rollout', async () => assert.deepEqual(await textsWith(30, 90), []));
});
