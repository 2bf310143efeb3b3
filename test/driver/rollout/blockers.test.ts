import assert from 'node:assert/strict';
import { ProxmoxError } from '@prox-ops/operations';
import { noAccess } from '../../../driver/rollout/guards/blockers';

describe('driver/rollout/guards/blockers: Proxmox refuses the first request', () => {
  const advice = (message: string): string =>
    noAccess(new ProxmoxError(`Proxmox did not answer GET /version: ${message}`), 'a@pam!b=c', 'https://pve:8006')
      .message;

  it('names the clock if the certificate is not valid now, because another certificate would not help', () => {
    assert.match(advice('certificate is not yet valid'), /Next: correct the clock of this machine/);
    assert.match(advice('unable to verify the first certificate'), /Next: set proxmox\.certificate/);
  });
});
