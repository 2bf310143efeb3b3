import assert from 'node:assert/strict';
import { KubernetesUnreachable } from '@prox-ops/operations/clients/kubernetes';
import { CommandError, shownText } from '../../../driver/run/exit';

describe('driver/run/exit: the text of an error that ends a command', () => {
  it('has a stack trace only if the user asks for it', () => {
    assert.equal(shownText(new CommandError('There is no node w9.'), {}), 'There is no node w9.');
    assert.equal(shownText(new Error('a fault'), {}), 'a fault');
    assert.match(shownText(new Error('a fault'), { PROX_OPS_DEBUG: '1' }), /^a fault\nError: a fault\n +at /);
  });

  it('says how to get the stack trace of a bug', () => {
    assert.match(shownText(new TypeError('x is null'), {}), /^.*a bug .*x is null\..*PROX_OPS_DEBUG=1.*$/);
    const network = new TypeError('fetch failed', { cause: new Error('ECONNREFUSED') });
    assert.equal(shownText(network, {}), 'fetch failed: ECONNREFUSED');
  });

  it('names status if the Kubernetes API stops answering', () => {
    assert.match(
      shownText(new KubernetesUnreachable('ECONNREFUSED'), {}),
      /Kubernetes.*ECONNREFUSED.*prox-ops status$/,
    );
  });

  it('names the file and the next step if a disk is full', () => {
    const full = Object.assign(new Error("ENOSPC: no space left on device, open 'a'"), { code: 'ENOSPC', path: 'a' });
    assert.match(shownText(full, {}), /^a .*full \(ENOSPC\)\. Free /);
  });
});
