import assert from 'node:assert/strict';
import { ProxmoxError } from '../../../operations/src/clients/proxmox/client';
import { withoutTrace } from '../../../operations/src/lifecycle/providers';
import { refusalsAbout } from '../../../operations/src/runtime/findings/refusal';
import { aboutVm } from '../../../operations/src/runtime/findings/subject';

const TRACE = /\n +at /;

function thrown(error: Error): Promise<Error> {
  return withoutTrace(() => Promise.reject(error)).catch((same: Error) => same);
}

describe('the error of a provider', () => {
  it('has the remedy of a refusal, and no stack trace', async () => {
    const { message, stack = '' } = await thrown(
      refusalsAbout('proxmox')('vm-down', { ...aboutVm(1), message: 'VM 1 is off.', remedy: 'start it' }),
    );
    assert.equal(message, 'VM 1 is off.\nNext: start it');
    assert.doesNotMatch(stack, TRACE);
  });

  it('has no stack trace if Proxmox does not answer', async () =>
    assert.doesNotMatch((await thrown(new ProxmoxError('Proxmox did not answer'))).stack ?? '', TRACE));

  it('keeps the stack trace of a defect', async () =>
    assert.match((await thrown(new TypeError('x'))).stack ?? '', TRACE));
});
