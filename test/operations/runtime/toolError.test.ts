import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { TalosCli } from '../../../operations/src/clients/talos';
import { toolError } from '../../../operations/src/runtime/processes/toolError';

describe("a tool's error", () => {
  it('has every line of the cause that the installer of Talos names, without its help and its repetition', async () => {
    const error = 'unknown keys found during decoding:\nhostDNS:\n    enabled: true\n    apiToken: hunter2';
    const help = 'Usage:\n  installer install [flags]\n\nFlags:\n  -h, --help   help for install';
    const log = ['running Talos installer', `Error: ${error}`, help, error, 'Exit code: 1'];
    const folder = mkdtempSync(join(tmpdir(), 'talosctl-'));
    try {
      writeFileSync(join(folder, 'log'), log.map((message) => `127.0.0.1: ${message}\n`).join(''));
      writeFileSync(join(folder, 'talosctl'), `#!/bin/sh\ncat '${folder}/log' >&2\nexit 1\n`, { mode: 0o755 });
      await assert.rejects(new TalosCli('context: none', join(folder, 'talosctl')).upgrade('127.0.0.1', 'installer'), {
        message:
          /\): Error: unknown keys found during decoding: hostDNS: enabled: true apiToken: \[secret\] Exit code: 1$/,
      });
    } finally {
      rmSync(folder, { recursive: true });
    }
  });

  it('keeps a cause that a long stack trace follows', () => {
    const trace = Array.from({ length: 400 }, (_, index) => `    at ${'f'.repeat(index % 90)} (index.js)`);
    const text = toolError(
      ['warning: a new version is available', 'error: no such bucket', ...trace, 'exit 1'].join('\n'),
    );
    assert.match(text, /^error: no such bucket\n[^]*\nexit 1$/);
    assert.ok(text.length < 2_100);
  });

  it('keeps a cause between lines of progress, although nothing marks it as an error', () => {
    const progress = (from: number) => Array.from({ length: 200 }, (_, index) => `transferred ${from + index}.5 MiB`);
    const printed = [...progress(0), 'write failed: No space left on device', ...progress(200)].join('\n');
    assert.equal(toolError(printed), 'transferred 0.5 MiB\nwrite failed: No space left on device');
  });

  it('keeps the heading of a list of errors', () => {
    const printed = 'error pulling: 2 error(s) occurred:\n\trpc error: timeout';
    assert.equal(toolError(`WARNING: old client\n${printed}`), printed);
  });

  it('has no secret, also if its beginning is before the error', () => {
    assert.doesNotMatch(toolError('-----BEGIN PRIVATE KEY-----\nerror: MIIEvQ\n-----END PRIVATE KEY-----\n'), /MIIE/);
    assert.equal(toolError('error: cannot get a token: timeout'), 'error: cannot get a token: timeout');
  });
});
