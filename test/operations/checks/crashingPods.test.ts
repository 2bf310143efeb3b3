import assert from 'node:assert/strict';
import { podsBeforeCheck, podsCheck } from '../../../operations/src/checks/pods';
import type { Pod } from '../../../operations/src/clients/kubernetesObjects';
import { isWorking } from '../../../operations/src/workloads/served';
import { roundWith } from './context';

const NOW = 86_400_000;
const ago = (seconds: number) => new Date(NOW - seconds * 1000).toISOString();

/** A Ready pod. All times are seconds: of its last run, of the kubelet's pause, and since it has started again. */
function restarted({ ran = 10, paused = 40, runs = 0, restartCount = 5, reason = 'Error' }): Pod {
  const terminated = { exitCode: 1, reason, startedAt: ago(runs + paused + ran), finishedAt: ago(runs + paused) };
  const container = {
    name: 'x',
    restartCount,
    state: { running: { startedAt: ago(runs) } },
    lastState: { terminated },
  };
  return {
    metadata: { name: 'kube-scheduler-c1', namespace: 'kube-system', ownerReferences: [{ kind: 'Node', name: 'c1' }] },
    status: { phase: 'Running', conditions: [{ type: 'Ready', status: 'True' }], containerStatuses: [container] },
  } as unknown as Pod;
}

describe('health, the preflight and the record of what a node served', () => {
  const cases: [string, Pod, 'pass' | 'fail'][] = [
    ['has recovered since the cluster was started', restarted({ runs: 45 }), 'pass'],
    ['has recovered from a long crash loop', restarted({ paused: 300, runs: 45 }), 'pass'],
    ['has lost its leadership once more', restarted({ ran: 400, paused: 10, runs: 45 }), 'pass'],
    ['has crashed once after a day', restarted({ ran: 80_000, paused: 120, runs: 45 }), 'pass'],
    ['was restarted by a reboot', restarted({ reason: 'Unknown' }), 'pass'],
    ['has waited twice for its database', restarted({ restartCount: 2 }), 'pass'],
    ['is between two quick crashes', restarted({ runs: 5 }), 'fail'],
    ['runs out of memory every three minutes', restarted({ ran: 180, paused: 300, runs: 170 }), 'fail'],
    ['has outlasted those three minutes by far', restarted({ ran: 180, paused: 300, runs: 370 }), 'pass'],
  ];
  for (const [what, pod, outcome] of cases)
    it(`all let a pod ${outcome} that ${what}`, async () => {
      const results = [podsCheck, podsBeforeCheck].map((check) => check.run(roundWith([pod], NOW)));
      assert.deepEqual(
        [...(await Promise.all(results)).map((result) => result.outcome), isWorking(pod, NOW)],
        [outcome, outcome, outcome === 'pass'],
      );
    });
});
