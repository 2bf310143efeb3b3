import assert from 'node:assert/strict';
import { afterSettings } from '../../../driver/rollout/common/outcome';
import { ExitCode } from '../../../driver/run/exit';

describe('the advice after settings were taken back', () => {
  it('does not blame the stack file, because a lock in Proxmox ends the same way', () =>
    assert.equal(
      afterSettings(ExitCode.restored, 'w1', 0, 'roll'),
      'w1 has its previous settings again, and no other node was changed. Fix the cause, then run npx prox-ops roll',
    ));
});
