import { LinstorUnreachable, type Linstor } from '../../../operations/src/clients/linstor/client';
import type {
  LinstorDefinition,
  LinstorEntry,
  LinstorGroup,
  LinstorNode,
  LinstorPool,
  LinstorProperties,
  LinstorResource,
  LinstorSnapshot,
} from '../../../operations/src/clients/linstor/types';
import type { VirtualClock } from './virtualClock';

const GIB_IN_KIB = 1024 * 1024;
const CLIENT_TIMEOUT = 300_000;
const POOL_KIB = 100 * GIB_IN_KIB;
/** Milliseconds between two reconciles of the Piraeus operator. */
const RECONCILE = 60_000;
export const POOL = 'lvm-thick';

/**
 * A LINSTOR controller in memory. Like the real one, an evacuation sets the flag immediately and moves replicas over
 * time.
 */
export class FakeLinstor implements Linstor {
  nodesList: LinstorNode[] = [];
  list: LinstorResource[] = [];
  groupsList: LinstorGroup[] = [{ name: 'replicated', select_filter: { place_count: 2, storage_pool_list: [POOL] } }];
  snapshotsList: LinstorSnapshot[] = [];
  rest = '1.27.0';
  /** KiB free in each node's pool. */
  free = new Map<string, number>();
  /** Nodes with new disks, whose storage pool has no capacity. */
  readonly blankDisks = new Set<string>();
  /** Whether the Piraeus operator runs, which creates missing pools. */
  operator = true;
  /** Requests that change something. */
  readonly writes: string[] = [];
  down = false;
  /** How long the synchronisation of a replica takes, in milliseconds; Infinity: it never ends. */
  syncTime = 10_000;
  /** Milliseconds from the flag to the first replica being created. */
  startTime = 0;
  /** Milliseconds from the last synchronisation to the old replica being deleted. */
  deleteTime = 0;
  /** Milliseconds until an evacuation answers; the client gives up after 300 s, and LINSTOR continues. */
  answerTime = 0;
  /** Answers to the next evacuation requests. These requests move no replicas. */
  answers: LinstorEntry[][] = [];
  /** If false, a restore reports success, but changes nothing. */
  restores = true;

  constructor(private readonly clock: VirtualClock) {}

  satellite(name: string, status = 'ONLINE'): LinstorNode {
    const node: LinstorNode = { name, type: 'SATELLITE', connection_status: status };
    this.nodesList.push(node);
    this.free.set(name, POOL_KIB);
    return node;
  }

  replica(name: string, node: string, gib = 1, more: Partial<LinstorResource> = {}): LinstorResource {
    const replica = diskful(name, node, gib * GIB_IN_KIB, 'UpToDate');
    this.list.push({ ...replica, ...more });
    return this.list.at(-1) as LinstorResource;
  }

  find(name: string): LinstorNode {
    const node = this.nodesList.find((candidate) => candidate.name === name);
    if (!node) throw new Error(`no LINSTOR node ${name}`);
    return node;
  }

  on(node: string): string[] {
    return this.list.filter(({ node_name }) => node_name === node).map(({ name }) => name);
  }

  async nodes(): Promise<LinstorNode[]> {
    return this.reply(this.nodesList);
  }

  async node(name: string): Promise<LinstorNode | undefined> {
    return this.reply(this.nodesList.find((node) => node.name === name));
  }

  async resources(): Promise<LinstorResource[]> {
    return this.reply(this.list);
  }

  async pools(): Promise<LinstorPool[]> {
    const pools = [...this.free].map(([node_name, free_capacity]) => ({
      node_name,
      storage_pool_name: POOL,
      provider_kind: 'LVM',
      free_capacity: this.blankDisks.has(node_name) ? 0 : free_capacity,
      total_capacity: this.blankDisks.has(node_name) ? 0 : POOL_KIB,
      ...(this.operator && { props: { 'Aux/piraeus.io/managed-by': 'piraeus-operator' } }),
    }));
    return this.reply(pools);
  }

  async groups(): Promise<LinstorGroup[]> {
    return this.reply(this.groupsList);
  }

  async definitions(): Promise<LinstorDefinition[]> {
    const names = [...new Set(this.list.map(({ name }) => name))];
    return this.reply(names.map((name) => ({ name, resource_group_name: 'replicated' })));
  }

  async snapshots(): Promise<LinstorSnapshot[]> {
    return this.reply(this.snapshotsList);
  }

  async restVersion(): Promise<string> {
    return this.reply(this.rest);
  }

  async evacuate(node: string): Promise<LinstorEntry[]> {
    await this.reply(undefined);
    this.writes.push(`evacuate ${node}`);
    this.find(node).flags = ['EVACUATE'];
    const answer = this.answers.shift();
    if (!answer) this.clock.after(this.startTime, () => this.startSync(node));
    if (this.answerTime > 0) await this.clock.delay(Math.min(this.answerTime, CLIENT_TIMEOUT));
    if (this.answerTime > CLIENT_TIMEOUT) throw new LinstorUnreachable('no answer within 300 s');
    return answer ?? [];
  }

  async restore(node: string): Promise<LinstorEntry[]> {
    await this.reply(undefined);
    this.writes.push(`restore ${node}`);
    if (this.restores) delete this.find(node).flags;
    return [entry('success', 0, `Successfully restored node ${node}`)];
  }

  async setProperties(node: string, change: LinstorProperties): Promise<LinstorEntry[]> {
    await this.reply(undefined);
    const found = this.find(node);
    found.props = { ...found.props, ...change.override_props };
    for (const key of change.delete_props ?? []) delete found.props[key];
    return [entry('success', 3, `Node '${node}' updated.`)];
  }

  /** Of the controller. */
  readonly properties: Record<string, string> = { 'NetCom/SslConnector/KeyPasswd': 'secret' };

  async controllerProperties(): Promise<Record<string, string>> {
    return this.reply(this.properties);
  }

  async setControllerProperties(change: LinstorProperties): Promise<LinstorEntry[]> {
    await this.reply(undefined);
    Object.assign(this.properties, change.override_props);
    for (const key of change.delete_props ?? []) delete this.properties[key];
    return [];
  }

  async setDefinitionProperties(resource: string): Promise<LinstorEntry[]> {
    this.writes.push(`modify ${resource}`);
    return this.reply([]);
  }

  async addOwnRemote(): Promise<void> {
    await this.reply(undefined);
  }

  /** Milliseconds for the copy of a snapshot, and how its sender then ends. `Lost`: the receiver fails. */
  shipping = { time: 30_000, status: 'Success' };

  async copySnapshot(
    remote: string,
    { name }: LinstorSnapshot,
    { from, to }: Record<string, string>,
  ): Promise<LinstorEntry[]> {
    this.writes.push(`copy ${name} to ${to}`);
    const snapshot = this.snapshotsList.find((one) => one.name === name)!;
    const report = (sent: string, received: string) =>
      (snapshot.props = {
        [`BackupShipping/Source/${remote}/SrcNode`]: from!,
        [`BackupShipping/Source/${remote}/ShippingStatus`]: sent,
        'BackupShipping/Target/DstNode': to!,
        'BackupShipping/Target/ShippingStatus': received,
      });
    report('Shipping', 'Shipping');
    snapshot.snapshots?.push({ node_name: to! });
    const { time, status } = this.shipping;
    if (status === 'Lost')
      this.clock.after(time, () => (this.snapshotsList = this.snapshotsList.filter((one) => one !== snapshot)));
    else this.clock.after(time, () => report(status, status === 'Success' ? status : 'Shipping'));
    return this.reply([]);
  }

  async deleteSnapshotCopy({ name }: LinstorSnapshot, node: string): Promise<LinstorEntry[]> {
    this.writes.push(`delete ${name} on ${node}`);
    const snapshot = this.snapshotsList.find((one) => one.name === name)!;
    snapshot.snapshots = snapshot.snapshots!.filter(({ node_name }) => node_name !== node);
    return this.reply([]);
  }

  async lose(node: string): Promise<LinstorEntry[]> {
    await this.reply(undefined);
    this.writes.push(`lose ${node}`);
    this.nodesList = this.nodesList.filter(({ name }) => name !== node);
    this.list = this.list.filter(({ node_name }) => node_name !== node);
    return [];
  }

  async autoplace(resource: string, replicas: number): Promise<LinstorEntry[]> {
    await this.reply(undefined);
    this.writes.push(`place ${resource} ${replicas} times`);
    const free = this.nodesList.filter(({ name }) => !this.on(name).includes(resource));
    const missing = replicas - (this.nodesList.length - free.length);
    if (free.length < missing) return [entry('error', 996, 'Not enough available nodes')];
    for (const { name } of free.slice(0, missing)) this.replica(resource, name);
    return [];
  }

  async deletePool(node: string, pool: string): Promise<LinstorEntry[]> {
    await this.reply(undefined);
    this.writes.push(`delete pool ${pool} of ${node}`);
    this.free.delete(node);
    if (this.operator) this.clock.after(RECONCILE, () => this.createPool(node));
    return [entry('success', 2, `Storage pool '${pool}' deleted.`)];
  }

  private createPool(node: string): void {
    this.blankDisks.delete(node);
    this.free.set(node, POOL_KIB);
  }

  private startSync(node: string): void {
    for (const replica of this.list.filter(({ node_name }) => node_name === node)) {
      const taken = this.list.filter(({ name }) => name === replica.name).map(({ node_name }) => node_name);
      const target = this.nodesList.find(
        ({ name, flags, props }) => !taken.includes(name) && !flags && props?.['AutoplaceTarget'] !== 'False',
      );
      if (!target) continue;
      const copy = diskful(replica.name, target.name, 1, 'SyncTarget(10.00%)');
      this.list.push(copy);
      this.damageSnapshots(replica, target.name);
      if (this.syncTime < Infinity) this.clock.after(this.syncTime, () => this.finishSync(replica, copy));
    }
  }

  /** An evacuation copies them at once, and aborts because the new replica is not UpToDate. */
  private damageSnapshots({ name, node_name: node }: LinstorResource, target: string): void {
    if (this.find(node).props?.['CopyAllSnapsOnEvacuate'] === 'false' || this.rest < '1.27') return;
    for (const snapshot of this.snapshotsList.filter(({ resource_name }) => resource_name === name)) {
      snapshot.flags = ['DELETE', 'FAILED_DEPLOYMENT'];
      snapshot.snapshots?.push({ node_name: target });
    }
  }

  private finishSync(old: LinstorResource, copy: LinstorResource): void {
    old.flags = ['DELETE'];
    const index = this.list.indexOf(copy);
    this.list[index] = { ...old, flags: [], node_name: copy.node_name, state: { in_use: false } };
    this.clock.after(this.deleteTime, () => (this.list = this.list.filter((replica) => replica !== old)));
  }

  private async reply<T>(value: T): Promise<T> {
    if (this.down) throw new LinstorUnreachable('connection refused');
    return Promise.resolve(structuredClone(value));
  }
}

export function entry(severity: LinstorEntry['severity'], number: number, message: string): LinstorEntry {
  return { code: BigInt(number), severity, number, message };
}

export function diskful(name: string, node: string, kib: number, disk: string): LinstorResource {
  return {
    name,
    node_name: node,
    state: { in_use: false },
    layer_object: { type: 'DRBD', drbd: { connections: {} } },
    volumes: [
      {
        volume_number: 0,
        storage_pool_name: POOL,
        provider_kind: 'LVM',
        allocated_size_kib: kib,
        state: { disk_state: disk },
      },
    ],
  };
}
