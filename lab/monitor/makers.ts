import type { Recorded } from '../world/events.js';

const HAND = 'hand';

/** Where a VM comes from. */
export interface Origin {
  /** Its name when it was made. */
  name: string;
  /** A token id, or 'hand'. Undefined if the event does not say. */
  by: string | undefined;
  isRestored: boolean;
  /** Who has deleted the cluster's VM that had this id and name before. Undefined if there was none. */
  follows: 'hand' | 'program' | undefined;
  /** The cluster has taken it over. */
  isClaimed: boolean;
  hasRun: boolean;
  /** Fingerprint of the Talos secrets that its machine has got last. */
  secrets?: string;
  deletedBy?: 'hand' | 'program';
}

/** Who has made each VM, only from the lab's events. It reads no tag and no description, because the product writes those. */
export class Makers {
  /** By VM id. A deleted VM stays until its id is used again, because its disks may outlive it. */
  private readonly origins = new Map<number, Origin>();
  /** Fingerprints of the cluster's Talos secrets. A rotation adds one. */
  private secrets = new Set<string>();
  /** Tokens that have made one of the cluster's machines. */
  private readonly tokens = new Set<string>();
  private maySecretsChange = false;

  constructor(private readonly isOwnToken: (id: string) => boolean) {}

  of(vmid: number): Origin | undefined {
    return this.origins.get(vmid);
  }

  claim(vmid: number): void {
    const origin = this.origins.get(vmid);
    if (origin) origin.isClaimed = true;
  }

  /** These VMs are the cluster, also if another cluster is older. */
  define(vmids: readonly number[]): void {
    const secrets = vmids.flatMap((vmid) => this.origins.get(vmid)?.secrets ?? []);
    if (secrets.some((one) => !this.secrets.has(one))) this.secrets = new Set(secrets);
    for (const vmid of vmids) this.claim(vmid);
  }

  allowOtherSecrets(): void {
    this.maySecretsChange = true;
  }

  /** @returns who this is, like `by hand`; undefined for the cluster itself. @param asking the token that wants to know. */
  stranger(by: string | undefined, asking?: string): string | undefined {
    if (by === HAND) return 'by hand';
    return by === undefined || by === asking || this.isOwnToken(by) || this.tokens.has(by)
      ? undefined
      : `with the token ${by}`;
  }

  /** @returns why the VM is not the cluster's, like `was made by hand`; undefined if it is. */
  whyForeign(vmid: number, asking?: string): string | undefined {
    const origin = this.origins.get(vmid);
    if (origin?.secrets !== undefined && !this.secrets.has(origin.secrets)) return 'has other Talos secrets';
    if (!origin || origin.isClaimed) return undefined;
    // The state does not know that the VM was gone, so the backup is the node.
    if (origin.isRestored) return origin.follows === 'hand' ? undefined : 'was restored from a backup';
    const stranger = this.stranger(origin.by, asking);
    return stranger === undefined ? undefined : `was made ${stranger}`;
  }

  /** @param adopts a VM that someone else has made becomes the cluster's when it gets the cluster's secrets. */
  onEvent(event: Recorded, adopts: boolean): void {
    const origin = 'vmid' in event ? this.origins.get(event.vmid ?? -1) : undefined;
    if (event.type === 'vm.created') this.created(event, origin);
    else if (!origin) return;
    else if (event.type === 'vm.started') origin.hasRun = true;
    else if (event.type === 'vm.deleted') origin.deletedBy = event.by === HAND ? 'hand' : 'program';
    else if (event.type === 'talos.identity') this.configured(origin, event.fingerprint, adopts);
  }

  private created({ vmid, name, by, restored }: Extract<Recorded, { type: 'vm.created' }>, before?: Origin): void {
    const follows = before?.name === name && this.whyForeign(vmid) === undefined ? before.deletedBy : undefined;
    this.origins.set(vmid, { name, by, isRestored: restored === true, follows, isClaimed: false, hasRun: false });
  }

  private configured(origin: Origin, secrets: string, adopts: boolean): void {
    const hasOurs = (one: Origin): boolean => one.deletedBy === undefined && this.secrets.has(one.secrets ?? '');
    const isFirst = ![...this.origins.values()].some(hasOurs);
    if (!this.secrets.has(secrets) && (isFirst || hasOurs(origin) || this.maySecretsChange)) {
      this.secrets.add(secrets);
      this.maySecretsChange = false;
    }
    origin.secrets = secrets;
    if (!this.secrets.has(secrets)) return;
    if (adopts) origin.isClaimed = true;
    if (origin.by !== undefined && origin.by !== HAND && !origin.isRestored) this.tokens.add(origin.by);
  }
}
