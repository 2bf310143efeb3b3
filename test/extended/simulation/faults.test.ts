import type { Fault } from '../../simulation/faults';
import { scheduleOf } from '../../simulation/schedule';
import { survives } from '../../simulation/survives';

/** `npm run simulate` and the nightly workflow run new ones. */
const FIXED = 40;
const STEPS = [
  ...['turn', 'drain', 'evacuation', 'gate', 'vm'].map((step) => `deleting w1-${step}`),
  ...['vm', 'config', 'gate', 'evacuation', 'drain', 'turn'].map((step) => `creating w1-${step}`),
];
/** The node that has the other copy of a volume is w2. */
const DISTURBED: Record<string, Fault> = {
  'a killed run': { kind: 'kill', who: 'both' },
  'a power cut of another node with the same volume': { kind: 'power cut', node: 'w2', seconds: 400 },
};

describe('simulated rollouts', () => {
  for (const [title, fault] of Object.entries(DISTURBED))
    it(`keep the data disk of a node and all copies of its volumes despite ${title}, at every step`, async () => {
      for (const step of STEPS)
        for (const request of [1, 2, 5, 12])
          await survives(
            { seed: 0, nodes: ['w1', 'w3'], keepsDisks: true, events: [{ step, request, fault }] },
            `${step}, request ${request}`,
          );
    });

  it(`survive ${FIXED} schedules with random faults`, async () => {
    for (let seed = 1; seed <= FIXED; seed++)
      await survives(scheduleOf(seed), `Replay it: npm run simulate -- --seed ${seed}`);
  });
});
