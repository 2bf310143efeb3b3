import type { Readable } from 'node:stream';
import { finished } from 'node:stream/promises';
import { MIB } from '../runtime/sizes.js';

/** For all answers that arrive at the same time. The largest real one is the list of all pods, with about 10 KiB for each. */
const LARGEST_MIB = 256;
/** A small answer, like that to the renewal of the lease, must not fail because of the others. */
const ALWAYS_READ = MIB;

/** Bytes of the answers that have not ended yet. */
let arriving = 0;

/** Asking again does not help. */
export class AnswerTooLarge extends Error {}

/** Destroys the stream with `AnswerTooLarge` when it exceeds the limit. Begin to read it in the same tick. */
export function limited(answer: Readable): Readable {
  let size = 0;
  answer.once('close', () => (arriving -= size));
  return answer.on('data', ({ length }: Buffer | string) => {
    size += length;
    arriving += length;
    if (size > ALWAYS_READ && arriving > LARGEST_MIB * MIB)
      answer.destroy(new AnswerTooLarge(`the answers are larger than ${LARGEST_MIB} MiB`));
  });
}

/** The whole body of an answer. For one of `fetch`, pass `Readable.from(response.body ?? [])`. @throws AnswerTooLarge */
export async function answerText(answer: Readable): Promise<string> {
  const chunks: Uint8Array[] = [];
  await finished(limited(answer).on('data', (chunk: Uint8Array) => chunks.push(chunk)));
  return Buffer.concat(chunks).toString();
}
