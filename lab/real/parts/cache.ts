import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { defaultCacheDirectory, elapsedText } from '../../../tools/index.js';
import { REMIND_EVERY } from '../../../tools/progress.js';
import { withLock } from '../../../tools/lock.js';

/** Files that real machines are made of. They are built or downloaded once, and cached outside the checkout. */
export interface Part {
  name: string;
  /** Everything that affects the files. */
  inputs: readonly string[];
  /** Fills the empty folder `output`. `scratch` is deleted afterwards. */
  make(output: string, scratch: string): Promise<void>;
}

export type Report = (line: string) => void;

/** @returns the folder with the part's files. An interrupted attempt is never taken for a finished one. */
export async function ensurePart(part: Part, report: Report): Promise<string> {
  const hash = createHash('sha256').update(JSON.stringify(part.inputs)).digest('hex').slice(0, 12);
  const slot = join(defaultCacheDirectory(), 'machines', `${part.name}-${hash}`);
  const finished = join(slot, 'files');
  const onWait = (pid: number): void => report(`${part.name}: waiting for process ${pid}, which prepares it`);
  await withLock(slot, { onWait }, async () => {
    if (existsSync(finished)) return;
    const startedAt = Date.now();
    report(`${part.name}: preparing it, only this once …`);
    const work = join(slot, 'partial');
    const [output, scratch] = [join(work, 'files'), join(work, 'scratch')];
    rmSync(work, { recursive: true, force: true });
    for (const folder of [output, scratch]) mkdirSync(folder, { recursive: true });
    const remind = (): void => report(`${part.name}: still preparing it … ${elapsedText(Date.now() - startedAt)}`);
    const reminder = setInterval(remind, REMIND_EVERY);
    await part.make(output, scratch).finally(() => clearInterval(reminder));
    renameSync(output, finished);
    rmSync(work, { recursive: true });
    report(`${part.name}: ready after ${elapsedText(Date.now() - startedAt)}`);
  });
  return finished;
}
