import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { isNode, parseDocument, visit } from 'yaml';

const FLAG = 'rollout.expendableVolumes=';

/** What the operator has written in a stack file that matters for a loss. */
interface Written {
  entries: string[];
  scratchSlots: string[];
}

/**
 * The losses that the operator has named: in `rollout.expendableVolumes`, with `--set`, or to the monitor itself.
 * What a plan says, or a confirmation, accepts nothing.
 */
export class Consent {
  private readonly announced: string[] = [];
  /** A run keeps the stack file that it has started with. */
  private ofRun: string[] = [];
  /** A VM keeps its scratch disk after the stack file has dropped it. */
  private readonly scratchSlots = new Set<string>();
  private readonly parsed = new Map<string, Written>();

  /** @param stackFiles returns their texts as they are now. */
  constructor(private readonly stackFiles: () => string[] = () => []) {}

  allow(name: string): void {
    this.announced.push(name);
  }

  /** @param settings the values of its `--set`. They end with the next run. */
  onRun(settings: readonly string[]): void {
    const flags = settings.filter((one) => one.startsWith(FLAG)).flatMap((one) => one.slice(FLAG.length).split(','));
    this.ofRun = [...this.read(), ...flags.map((entry) => entry.trim())];
  }

  accepts(name: string): boolean {
    return [...this.announced, ...this.ofRun, ...this.read()].some((entry) => covers(entry, name));
  }

  /** Whether a stack file has declared the disk in this slot as temporary. */
  isScratch(slot: string): boolean {
    this.read();
    return this.scratchSlots.has(slot);
  }

  private read(): string[] {
    return this.stackFiles().flatMap((text) => {
      const written = this.parsed.get(text) ?? writtenIn(text);
      this.parsed.set(text, written);
      for (const slot of written.scratchSlots) this.scratchSlots.add(slot);
      return written.entries;
    });
  }
}

/** The texts of the stack files in these folders, which may be created later. */
export function stackFilesIn(projects: readonly string[]): string[] {
  return projects
    .filter((folder) => existsSync(folder))
    .flatMap((folder) => readdirSync(folder).map((name) => join(folder, name)))
    .filter((file) => /\/Pulumi\.[^/]+\.ya?ml$/.test(file) && existsSync(file))
    .map((file) => readFileSync(file, 'utf8'));
}

function writtenIn(text: string): Written {
  const written: Written = { entries: [], scratchSlots: [] };
  const document = parseDocument(text);
  if (document.errors.length > 0) return written;
  visit(document, {
    Pair(_, { key, value }) {
      const name = String(key);
      if (name !== 'expendableVolumes' && !/^(scsi|virtio|sata)\d+$/.test(name)) return;
      const found: unknown = isNode(value) ? value.toJS(document) : undefined;
      if (Array.isArray(found)) written.entries.push(...found.map(String));
      else if ((found as { size?: number } | null | undefined)?.size) written.scratchSlots.push(name);
    },
  });
  return written;
}

/** A star matches any text without a colon, so a pattern for claims names nothing else. */
function covers(entry: string, name: string): boolean {
  const parts = entry.replace(/\/+$/, '').split(/\*+/);
  return new RegExp(`^${parts.map(RegExp.escape).join('[^:]*')}$`).test(name);
}
