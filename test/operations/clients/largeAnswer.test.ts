import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { request } from 'node:http';
import { join } from 'node:path';
import { PassThrough, Readable } from 'node:stream';
import { answerText } from '../../../operations/src/clients/answerSize';
import { exchange } from '../../../operations/src/clients/http';
import { KubernetesClient } from '../../../operations/src/clients/kubernetes';
import { TalosCli } from '../../../operations/src/clients/talos';
import { temporaryFolder } from '../../tools/fakes';
import { VirtualClock } from '../support/virtualClock';
import { kubeconfigOf, localServer } from './localServer';

const MIB = Buffer.alloc(2 ** 20);
const TOO_LARGE = /larger than 256 MiB/;

/** An answer that has not ended. It counts, and takes no memory, because each of its chunks is the same buffer. */
async function unfinished(mebibytes: number) {
  const open = new PassThrough();
  const first = answerText(open);
  for (let sent = 0; sent < mebibytes; sent++) await new Promise((resolve) => open.write(MIB, resolve));
  return { open, first };
}

describe('an endless answer', () => {
  // A busy machine needs longer for 256 MiB of new memory than a request may take.
  let other: Awaited<ReturnType<typeof unfinished>>;
  beforeEach(async () => void (other = await unfinished(250)));
  afterEach(async () => {
    other.open.destroy(new Error('closed'));
    await assert.rejects(other.first, /closed/);
  });

  let requests = 0;
  const server = localServer((_, response) => {
    requests++;
    Readable.from(Array(400).fill(MIB)).pipe(response);
  });
  const folder = temporaryFolder();

  it('ends with an error that names the limit', () =>
    assert.rejects(exchange(request, { hostname: '127.0.0.1', port: server.port }, undefined, 60_000), TOO_LARGE));

  it('ends the same way with fetch', async () =>
    assert.rejects(answerText(Readable.from((await fetch(server.url)).body ?? [])), TOO_LARGE));

  it('is not requested again from Kubernetes', async () => {
    requests = 0;
    await assert.rejects(
      new KubernetesClient(kubeconfigOf(server.url), new VirtualClock()).list('/api/v1/pods'),
      TOO_LARGE,
    );
    assert.equal(requests, 1);
  });

  it('ends talosctl', async () => {
    const program = join(folder.path, 'talosctl');
    writeFileSync(program, '#!/bin/sh\nexec head -c 300000000 /dev/zero\n', { mode: 0o700 });
    await assert.rejects(new TalosCli('context: test\n', program).readFile('127.0.0.1', '/file'), TOO_LARGE);
  });
});

describe('the limit of answers', () => {
  it('is shared with the answers that arrive at the same time, except small ones', async () => {
    const { open, first } = await unfinished(256);
    await assert.rejects(answerText(Readable.from([MIB, MIB, MIB, MIB])), TOO_LARGE);
    assert.equal((await answerText(Readable.from([MIB]))).length, MIB.length);
    open.destroy(new Error('closed'));
    await assert.rejects(first, /closed/);
    assert.equal((await answerText(Readable.from([MIB, MIB]))).length, 2 * MIB.length);
  });
});
