/** Reads bbolt database files (go.etcd.io/bbolt, format 2). An etcd snapshot is such a file. */

const PAGE_HEADER = 16;
const ELEMENT = 16;
const MAGIC = 0xed0cdaed;
const BRANCH = 0x01;
const LEAF = 0x02;

export type Entry = [key: Buffer, value: Buffer];

/** A file of which only the pages in use are in memory. */
export interface BoltFile {
  size: number;
  /** Shorter at the end of the file. */
  read(start: number, length: number): Buffer;
}

/**
 * The keys and values of one bucket in their order; none if the bucket does not exist.
 * @throws Error if the file is damaged, or not a bolt database.
 */
export function* readBucket(file: BoltFile, name: string): Generator<Entry> {
  const pages = new Pages(file);
  for (const [key, value] of pages.below(pages.root)) {
    if (key.toString() !== name) continue;
    const root = value.readBigUInt64LE(0);
    // A small bucket is stored in its parent's value, after the header.
    if (root === 0n) yield* pages.elements(value.subarray(PAGE_HEADER));
    else yield* pages.below(root);
    return;
  }
}

class Pages {
  readonly root: bigint;
  private readonly size: number;

  constructor(private readonly file: BoltFile) {
    const first = file.read(0, 4096);
    if (first.length < 4096 || first.readUInt32LE(PAGE_HEADER) !== MAGIC) throw new Error('not a bolt database');
    this.size = first.readUInt32LE(PAGE_HEADER + 8);
    // There are two meta pages. The one with the later transaction is valid.
    const metas = [0, this.size].map((start) => file.read(start + PAGE_HEADER, 64));
    const valid = metas.filter((meta) => meta.length === 64 && meta.readUInt32LE(0) === MAGIC);
    const [latest] = valid.sort((left, right) => Number(right.readBigUInt64LE(48) - left.readBigUInt64LE(48)));
    if (!latest) throw new Error('no meta page');
    this.root = latest.readBigUInt64LE(16);
  }

  *below(id: bigint): Generator<Entry> {
    const page = this.page(id);
    if ((page.readUInt16LE(8) & BRANCH) === 0) yield* this.elements(page);
    else for (const offset of offsets(page)) yield* this.below(page.readBigUInt64LE(offset + 8));
  }

  *elements(page: Buffer): Generator<Entry> {
    if ((page.readUInt16LE(8) & LEAF) === 0) throw new Error('a page has an unexpected type');
    for (const offset of offsets(page)) {
      const key = offset + page.readUInt32LE(offset + 4);
      const value = key + page.readUInt32LE(offset + 8);
      yield [page.subarray(key, value), page.subarray(value, value + page.readUInt32LE(offset + 12))];
    }
  }

  private page(id: bigint): Buffer {
    const start = Number(id) * this.size;
    if (start + this.size > this.file.size) throw new Error('a page is outside of the file');
    const page = this.file.read(start, this.size);
    const overflow = page.readUInt32LE(12);
    return overflow === 0 ? page : this.file.read(start, this.size * (1 + overflow));
  }
}

function offsets(page: Buffer): number[] {
  return Array.from({ length: page.readUInt16LE(10) }, (_, index) => PAGE_HEADER + index * ELEMENT);
}
