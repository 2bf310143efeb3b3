import assert from 'node:assert/strict';
import { EventEmitter } from 'node:events';
import { mock } from 'node:test';
import tls from 'node:tls';
import { readCertificate } from '../../../driver/features/init/certificate';
import { connectionFailure } from '../../../operations/src/clients/localNetwork';

describe('a host without a route', () => {
  const failure = (code: string) => Object.assign(new Error(`connect ${code}`), { code });
  const { platform } = process;

  afterEach(() => {
    mock.restoreAll();
    Object.defineProperty(process, 'platform', { value: platform });
  });

  it('makes init name the permission Local Network on macOS', async () => {
    Object.defineProperty(process, 'platform', { value: 'darwin' });
    mock.method(tls, 'connect', () => {
      const socket = new EventEmitter();
      process.nextTick(() => socket.emit('error', failure('EHOSTUNREACH')));
      return socket;
    });
    await assert.rejects(readCertificate('https://127.0.0.1:1'), /permission Local Network/);
  });

  it('gets no such advice on Linux, nor does another error', () => {
    assert.equal(connectionFailure(failure('EHOSTUNREACH'), 'linux'), 'connect EHOSTUNREACH');
    assert.equal(connectionFailure(failure('ECONNREFUSED'), 'darwin'), 'connect ECONNREFUSED');
  });
});
