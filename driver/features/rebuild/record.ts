import { chmodSync, existsSync, mkdirSync, readFileSync, rmSync } from 'node:fs';
import { dirname } from 'node:path';
import { replaceFile } from '@prox-ops/operations/runtime/files/replaceFile';
import { z } from 'zod';
import { orUndefined } from '@prox-ops/operations/runtime/errors';
import { rebuildRecordFile } from '../../../config/run/rebuildRecord';
import { CommandError } from '../../run/exit';
import { secrets } from '../../run/secretFilter';

const shape = z.strictObject({
  v: z.literal(1),
  /** Fingerprint of the Talos secrets. */
  authority: z.string(),
  /** Whether a rebuild has started since the last teardown. If so, a running etcd belongs to it. */
  begun: z.boolean(),
  /** Start of the rebuild, in milliseconds since the epoch. */
  since: z.number(),
  /** Nodes whose VMs were recreated since then. */
  made: z.array(z.string()),
  /** Those whose data disk existed before, so that their new VM has its data. */
  kept: z.array(z.string()).default([]),
  kubeconfig: z.string().optional(),
  talosconfig: z.string().optional(),
  /** Snapshot to restore etcd from. */
  snapshot: z.strictObject({ file: z.string(), sha256: z.string() }).optional(),
});

/**
 * What an interrupted rebuild needs to resume: the old credentials, because the first update removes them from the
 * outputs of the stack, and the snapshot. Contains secrets.
 */
export type RebuildRecord = z.infer<typeof shape>;

/** Credentials from before the cluster was destroyed. */
export type OldAccess = Pick<RebuildRecord, 'kubeconfig' | 'talosconfig'>;

export type NotedSnapshot = NonNullable<RebuildRecord['snapshot']>;

/** The file with the record of an unfinished rebuild. Only its owner can read it. Removed after the rebuild. */
export class RecordFile {
  readonly path: string;

  constructor(project: string, stack: string) {
    this.path = rebuildRecordFile(project, stack);
  }

  /**
   * The snapshot that the next rebuild uses, and whether that rebuild has begun.
   * @throws CommandError if the record cannot be read.
   */
  pendingSnapshot(): { file: string; begun: boolean } | undefined {
    const record = this.load();
    return record?.snapshot && { file: record.snapshot.file, begun: record.begun };
  }

  /** The record for a caller that a damaged one must not stop. */
  peek(): Pick<RebuildRecord, 'authority' | 'begun' | 'snapshot'> | undefined {
    return orUndefined(() => this.load());
  }

  /**
   * @param caFingerprint fingerprint of the secrets in the state. Records of other clusters are ignored.
   * @returns undefined if there is no unfinished rebuild. @throws CommandError if the record cannot be read.
   */
  read(caFingerprint: string): RebuildRecord | undefined {
    const record = this.load();
    if (record?.authority !== caFingerprint) return undefined;
    redactCredentials(record);
    return record;
  }

  write(record: RebuildRecord): void {
    redactCredentials(record);
    const folder = dirname(this.path);
    mkdirSync(folder, { recursive: true, mode: 0o700 });
    chmodSync(folder, 0o700);
    replaceFile(this.path, JSON.stringify(record), { hasSecrets: true });
  }

  /** Call it before a teardown deletes anything. Only the snapshot for the next rebuild stays, and the given credentials. */
  reset(authority: string | undefined, snapshot: NotedSnapshot | undefined, old: OldAccess = {}): void {
    if (authority === undefined || snapshot === undefined) return this.remove();
    this.write({ v: 1, authority, begun: false, since: Date.now(), made: [], kept: [], ...old, snapshot });
  }

  remove(): void {
    rmSync(this.path, { force: true });
  }

  private load(): RebuildRecord | undefined {
    const record = orUndefined(() => shape.parse(JSON.parse(readFileSync(this.path, 'utf8'))));
    if (record || !existsSync(this.path)) return record;
    throw new CommandError(
      `${this.path}: the record of the unfinished rebuild is damaged. To continue without it, delete the file. Then the ` +
        'old credentials are not tested, and you have to pass --snapshot again.',
    );
  }
}

function redactCredentials({ kubeconfig, talosconfig }: RebuildRecord): void {
  for (const document of [kubeconfig, talosconfig]) if (document !== undefined) secrets.addDocument(document);
}
