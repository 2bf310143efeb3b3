import type { EtcdView } from './etcdView.js';

/** Compares minor versions like `3.6`. False if one is not known. */
export function isOlderEtcd(one: string | undefined, other: string | undefined): boolean {
  return one !== undefined && other !== undefined && one.localeCompare(other, 'en', { numeric: true }) < 0;
}

/**
 * Follows etcd's cluster version through changes of its members. etcd raises it as soon as no member is older, also when the
 * last old one has only left. From then on an older etcd can neither join nor read its own data.
 */
export class EtcdVersions {
  private current: string | undefined;
  /** Undefined for a member that does not answer. etcd raises nothing then. */
  private readonly members: Map<string, string | undefined>;

  constructor({ members, live }: EtcdView) {
    this.members = new Map(members.map(({ id, hostname }) => [hostname || id, live.get(id)?.status.version]));
    for (const { status } of live.values()) this.raiseTo(status.storageVersion);
    this.followMembers();
  }

  /** Undefined if no member reports it. */
  get cluster(): string | undefined {
    return this.current;
  }

  leave(name: string): void {
    this.members.delete(name);
    this.followMembers();
  }

  /** @returns whether a member of this version can start. */
  start(name: string, version: string): boolean {
    if (isOlderEtcd(version, this.current)) return false;
    this.members.set(name, version);
    this.followMembers();
    return true;
  }

  private followMembers(): void {
    const versions = [...this.members.values()];
    if (!versions.includes(undefined))
      this.raiseTo(versions.find((one) => !versions.some((other) => isOlderEtcd(other, one))));
  }

  private raiseTo(version: string | undefined): void {
    if (this.current === undefined || isOlderEtcd(this.current, version)) this.current = version;
  }
}
