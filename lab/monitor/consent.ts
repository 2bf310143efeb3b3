import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { isNode, parseDocument, visit } from 'yaml';

const FLAG = 'rollout.expendableVolumes=';
const ID = /@([0-9a-f]{8}|\*)$/;

/** What the operator has written in a stack file that matters for a loss. */
interface Written {
  entries: string[];
  scratchSlots: string[];
}

/**
 * The losses that the operator has named: in `rollout.expendableVolumes`, with `--set`, or to the monitor itself.
 * What a plan says, or a confirmation, accepts nothing.
 *
 * A pattern covers any object, and a name without an id none. The monitor does not decode the id of NAME@ID. It knows that an
 * entry cannot mean a volume or a machine that was created after the entry was written.
 */
export class Consent {
  private readonly announced: string[] = [];
  /** A run keeps the stack file that it has started with. */
  private ofRun: string[] = [];
  /** A VM keeps its scratch disk after the stack file has dropped it. */
  private readonly scratchSlots = new Set<string>();
  /** The entries that are older than the present machine of a node, or than the present volume of a claim. */
  private readonly outdated = new Map<string, Set<string>>();
  /** The nodes with a new VM that has not been in service yet. */
  private readonly joining = new Set<string>();
  /** The uids of the volumes that each claim has had. */
  private readonly volumes = new Map<string, Set<string | undefined>>();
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

  onNewVm(node: string): void {
    this.joining.add(node);
  }

  /** @param away the nodes that are out of service. Until a node is back, a rollback may delete its new VM, too. */
  onLease(away: readonly string[]): void {
    for (const node of this.joining) {
      if (away.includes(node)) continue;
      this.joining.delete(node);
      this.outdate(node);
    }
  }

  /** @param claim NAMESPACE/NAME */
  onVolume(claim: string, uid: string | undefined): void {
    const known = this.volumes.get(claim) ?? new Set();
    if (known.size > 0 && !known.has(uid)) this.outdate(claim);
    this.volumes.set(claim, known.add(uid));
  }

  /** @param node the one whose disks have the data. */
  accepts(name: string, node = ''): boolean {
    const isOutdated = (entry: string): boolean =>
      [node, name.replace(/^oneHost:/, '')].some((key) => this.outdated.get(key)?.has(entry));
    const accepts = (entry: string): boolean =>
      covers(entry.replace(ID, ''), name) && (entry.includes('*') || (ID.test(entry) && !isOutdated(entry)));
    return this.announced.some((entry) => covers(entry, name)) || [...this.ofRun, ...this.read()].some(accepts);
  }

  /** Whether a stack file has declared the disk in this slot as temporary. */
  isScratch(slot: string): boolean {
    this.read();
    return this.scratchSlots.has(slot);
  }

  private outdate(key: string): void {
    this.outdated.set(key, new Set([...(this.outdated.get(key) ?? []), ...this.ofRun, ...this.read()]));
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
