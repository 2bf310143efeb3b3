import { NAMED } from './named';
import { survives } from './survives';

describe('simulated rollouts', () => {
  for (const [title, schedule] of Object.entries(NAMED)) it(title, () => survives({ seed: 0, ...schedule }, ''));
});
