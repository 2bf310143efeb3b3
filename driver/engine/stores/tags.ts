import { createHash } from 'node:crypto';
import { brotliCompressSync, brotliDecompressSync } from 'node:zlib';
import { CommandError } from '../../run/exit';

/*
 * A note as tags of the stack, for backends whose files the driver cannot reach. They have the permissions of the stack.
 * A short note is one tag. A longer one is compressed into parts, and that tag then names them. The parts take turns in two
 * sets, so a killed write leaves the earlier note.
 */

/** Of a tag's value in Pulumi Cloud. */
const LONGEST = 256;
const PARTS = /^parts ([ab]) (\d+) (\w+)$/;
const ATTEMPTS = 3;

export interface StackTags {
  all: () => Promise<Record<string, string>>;
  set: (name: string, value: string) => Promise<void>;
}

/** Undefined if it is missing or damaged. */
export function noteIn(tags: Record<string, string>, name: string): string | undefined {
  const value = tags[tagOf(name)];
  const [, set, count, digest] = PARTS.exec(value ?? '') ?? [];
  if (set === undefined) return value;
  const packed = Array.from({ length: Number(count) }, (_, index) => tags[tagOf(name, set, index)] ?? '').join('');
  return digestOf(packed) === digest ? brotliDecompressSync(Buffer.from(packed, 'base64')).toString() : undefined;
}

/** Pulumi writes all tags of a stack at once, so another run can undo this write. It is read back. @param text JSON. */
export async function writeNote(tags: StackTags, name: string, text: string): Promise<void> {
  for (let attempt = 0; ; attempt++) {
    const found = await tags.all();
    if (noteIn(found, name) === text) return;
    if (attempt === ATTEMPTS)
      throw new CommandError(
        `The stack's tag ${tagOf(name)} was not saved, because other runs keep overwriting it. Run the same command again.`,
      );
    for (const [tag, value] of tagsFor(name, text, found)) if (found[tag] !== value) await tags.set(tag, value);
  }
}

function tagsFor(name: string, text: string, found: Record<string, string>): [tag: string, value: string][] {
  if (Buffer.byteLength(text) <= LONGEST) return [[tagOf(name), text]];
  const set = PARTS.exec(found[tagOf(name)] ?? '')?.[1] === 'a' ? 'b' : 'a';
  const packed = brotliCompressSync(text).toString('base64');
  const parts = packed.match(new RegExp(`.{1,${LONGEST}}`, 'g')) ?? [];
  return [
    ...parts.map((part, index): [string, string] => [tagOf(name, set, index), part]),
    [tagOf(name), `parts ${set} ${parts.length} ${digestOf(packed)}`],
  ];
}

function tagOf(name: string, set?: string, index?: number): string {
  return set === undefined ? `prox-ops:${name}` : `prox-ops:${name}:${set}${index}`;
}

function digestOf(packed: string): string {
  return createHash('sha256').update(packed).digest('hex').slice(0, 12);
}
