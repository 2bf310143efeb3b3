import assert from 'node:assert/strict';
import { ProxmoxError } from '../../../operations/src/clients/proxmox/client';
import { withoutTrace } from '../../../operations/src/lifecycle/providers';
import { PreconditionFailed } from '../../../operations/src/runtime/errors';

const TRACE = /\n +at /;

function thrown(error: Error): Promise<Error> {
  return withoutTrace(() => Promise.reject(error)).catch((same: Error) => same);
}

describe('the error of a provider', () => {
  it('has the remedy of a refusal, and no stack trace', async () => {
    const { message, stack = '' } = await thrown(
      new PreconditionFailed({ message: 'VM 1 is off.', remedy: 'start it' }),
    );
    assert.equal(message, 'VM 1 is off.\nNext: start it');
    assert.doesNotMatch(stack, TRACE);
  });

  it('has no stack trace if Proxmox does not answer', async () =>
    assert.doesNotMatch((await thrown(new ProxmoxError('Proxmox did not answer'))).stack ?? '', TRACE));

  it('keeps the stack trace of a defect', async () =>
    assert.match((await thrown(new TypeError('x'))).stack ?? '', TRACE));
});
