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
  /** Keeps a copy of the tags during a write, which may drop them and then be killed. Undefined removes the copy. */
  rescue?: (tags: Record<string, string> | undefined) => Promise<void>;
  /** The copy that such a write has left. */
  rescued?: () => Promise<Record<string, string>>;
}

/** Undefined if it is missing or damaged. */
export function noteIn(tags: Record<string, string>, name: string): string | undefined {
  const value = tags[tagOf(name)];
  const [, set, count, digest] = PARTS.exec(value ?? '') ?? [];
  if (set === undefined) return value;
  const packed = Array.from({ length: Number(count) }, (_, index) => tags[tagOf(name, set, index)] ?? '').join('');
  return digestOf(packed) === digest ? brotliDecompressSync(Buffer.from(packed, 'base64')).toString() : undefined;
}

/**
 * Pulumi writes all tags of a stack at once, so another run can undo this write. And if Pulumi cannot read the tags first, it
 * drops all the others. So they are read back, and those that have vanished are set again. @param text JSON.
 */
export async function writeNote(tags: StackTags, name: string, text: string): Promise<void> {
  let known = (await tags.rescued?.()) ?? {};
  for (let attempt = 0; ; attempt++) {
    const found = await tags.all();
    known = { ...known, ...found };
    const own = noteIn(known, name) === text ? [] : tagsFor(name, text, known);
    const vanished = Object.entries(known).filter(([tag]) => !(tag in found) && !own.some(([one]) => one === tag));
    const missing = [...vanished, ...own.filter(([tag, value]) => found[tag] !== value)];
    if (missing.length === 0) return tags.rescue?.(undefined);
    if (attempt === ATTEMPTS)
      throw new CommandError(
        `The stack's tag ${missing.at(-1)?.[0]} was not saved, because other runs keep overwriting it, or Pulumi cannot read the ` +
          'tags. Run the same command again.',
      );
    await tags.rescue?.(known);
    for (const [tag, value] of missing) await tags.set(tag, value);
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
