import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { existsSync, statSync } from 'node:fs';
import { dirname } from 'node:path';
import { promisify } from 'node:util';
import { withSecretPipe, withSecretPipes } from '../../../operations/src/clients/secretPipes';

const cat = async (...paths: string[]): Promise<string> => (await promisify(execFile)('cat', paths)).stdout;

describe('secrets for a program that accepts only paths', () => {
  it('answers a reader that takes many pipes in any order', async () => {
    const texts = Array.from({ length: 12 }, (_, index) => `text ${index}`);
    const read = await withSecretPipes(texts, (paths) => cat(...paths.toReversed()));
    assert.equal(read, texts.toReversed().join(''));
  });

  it('are no files, can be read in any order and again, and may be larger than the buffer of a pipe', async () => {
    const large = 'x'.repeat(200_000);
    const folder = await withSecretPipes(['one', large], async ([first = '', second = '']) => {
      assert.ok(statSync(first).isFIFO());
      assert.equal(statSync(first).mode & 0o777, 0o600);
      assert.equal(await cat(second, first, first), `${large}oneone`);
      return dirname(first);
    });
    assert.equal(existsSync(folder), false);
  });

  it('fail for a fourth reader instead of letting it wait for ever', async () => {
    await assert.rejects(
      withSecretPipe('one', (path) => cat(path, path, path, path)),
      /No such file/,
    );
  });
});
