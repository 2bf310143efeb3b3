import type { World } from '../../world/world.js';
import type { SystemDisk } from '../disk.js';
import { atLeast } from '../factory/version.js';
import { failedPrecondition } from '../rpc/status.js';
import { isAbort, next, until } from '../waiting.js';
import { hex, type EtcdCluster, type Member, type Peer } from './cluster.js';
import { EtcdError, UNHEALTHY, asRpcError, dataNotEmpty, notListening } from './errors.js';
import type { EtcdRegistry } from './registry.js';

/** Milliseconds that Talos retries to leave an unhealthy cluster. */
const LEAVE_TIMEOUT = 300_000;

export type EtcdState = 'Preparing' | 'Running' | 'Finished' | 'Failed';

/** The spec of EtcdMembershipStatus, which Talos has since 1.15. */
export interface Membership {
  phase: 'preparing' | 'joining' | 'learner' | 'member' | 'leaving' | 'left';
  memberID?: string;
  error?: string;
}

/** Since 1.15, a controller decides how the machine enters the cluster, and starts the service only after that. */
export function hasMembershipController(version: string): boolean {
  return atLeast(version, 1, 15);
}

/**
 * The etcd service of a control plane node during one boot. With a data directory, it starts that member. Without, it
 * joins the cluster as a learner and is promoted later.
 */
export class EtcdService {
  private currentState: EtcdState = 'Preparing';
  private reason = '';
  private hasStarted = false;
  private departure: 'leaving' | 'left' | undefined;
  private recoveryError: string | undefined;
  private run = new AbortController();
  private readonly listeners = new Set<() => void>();

  constructor(
    private readonly world: World,
    private readonly registry: EtcdRegistry,
    private readonly machine: { talosCluster: string; peer: Peer; disk: SystemDisk },
  ) {}

  /** With the etcd of the installed Talos. The lab ignores `cluster.etcd.image`. */
  private get peer(): Peer {
    const minor = Number(this.machine.disk.installed.version.split('.')[1]);
    return { ...this.machine.peer, version: minor >= 14 ? '3.7' : minor >= 11 ? '3.6' : '3.5' };
  }

  private get isControlled(): boolean {
    return hasMembershipController(this.machine.disk.installed.version);
  }

  /** Whether `talosctl services` has it. */
  get isListed(): boolean {
    return this.hasStarted || !this.isControlled;
  }

  get membership(): Membership {
    const { etcd } = this.machine.disk;
    if (this.departure) return { phase: this.departure };
    const error = this.recoveryError ?? /error adding member.*/.exec(this.reason)?.[0];
    if (!etcd) return { phase: 'joining', ...(error !== undefined && { error }) };
    const memberID = hex(etcd.member);
    if (!this.hasStarted) return { phase: 'joining', memberID };
    return { phase: this.registry.byId(etcd.cluster)?.member(etcd.member)?.learner ? 'learner' : 'member', memberID };
  }

  get state(): EtcdState {
    return this.currentState;
  }

  /** What the service waits for, or why it failed. */
  get message(): string {
    return this.reason;
  }

  /** The etcd cluster of this machine's Talos cluster. */
  get cluster(): EtcdCluster | undefined {
    return this.registry.of(this.machine.talosCluster);
  }

  /** This machine's member, while it is running. */
  get member(): Member | undefined {
    const { etcd } = this.machine.disk;
    const member = etcd && this.registry.byId(etcd.cluster)?.member(etcd.member);
    return member?.live && this.currentState === 'Running' ? member : undefined;
  }

  /** Learners fail the health check, because they do not serve reads. */
  get healthy(): boolean {
    const { member } = this;
    return member !== undefined && !member.learner && this.cluster!.hasQuorum();
  }

  /** Starts the service. It stops when the signal is aborted. */
  start(signal: AbortSignal): void {
    const run = new AbortController();
    this.run = run;
    const ends = AbortSignal.any([signal, run.signal]);
    signal.addEventListener('abort', () => this.stop(), { once: true });
    this.begin(ends).catch((error: unknown) => {
      if (!isAbort(error)) this.set('Failed', (error as Error).message);
    });
  }

  /** Stops the process. The member and its data remain. */
  stop(): void {
    const { member } = this;
    this.run.abort();
    this.set('Finished', 'Service finished successfully');
    if (member) this.cluster?.stop(member.id);
  }

  /** Calls `listener` after changes of the service. The registry reports changes of the cluster. */
  onChange(listener: () => void): void {
    this.listeners.add(listener);
  }

  /**
   * Creates a new cluster with this machine as its first member.
   * @throws RpcError AlreadyExists when this machine has etcd data, or another machine was bootstrapped. A real machine
   * would create a second cluster in the latter case, but the lab has only one Kubernetes.
   */
  bootstrap(): void {
    this.checkBootstrap();
    // Talos first cancels the service, which waits to join.
    this.run.abort();
    this.set('Failed', 'Failed to run pre stage: context canceled');
    this.set('Finished', 'Bootstrap requested');
    const { cluster, member } = this.registry.bootstrap(this.machine.talosCluster, this.peer);
    this.storeData(cluster, member);
    this.set('Running', 'Started task etcd');
  }

  /** @throws RpcError AlreadyExists, see `bootstrap`. */
  checkBootstrap(): void {
    if (this.departure && this.isControlled)
      throw failedPrecondition('etcd member left the cluster, the machine should be rebooted to join the cluster back');
    if (this.machine.disk.etcd || this.cluster) throw dataNotEmpty();
  }

  /** Reports a snapshot that cannot be used. The bootstrap can then be repeated. */
  failRecovery(reason: string): void {
    this.recoveryError = `failed to recover etcd from the snapshot: ${reason}`;
    if (!this.isControlled) this.run.abort();
    this.set('Failed', `error recovering from the snapshot: ${reason}`);
  }

  /**
   * Removes this member from the cluster, then deletes its data. While the cluster is unhealthy, it retries after every
   * change for up to five minutes. @throws RpcError
   */
  async leave(signal: AbortSignal): Promise<void> {
    const { etcd } = this.machine.disk;
    const cluster = this.cluster;
    if (!etcd || !cluster) throw notListening();
    this.departure = 'leaving';
    this.set(this.currentState, this.reason);
    await this.removeSelf(cluster, etcd.member, signal).catch((error: unknown) => {
      this.departure = undefined;
      this.set(this.currentState, this.reason);
      throw error;
    });
    this.departure = 'left';
    this.run.abort();
    this.set('Finished', 'Service finished successfully');
    this.dropData();
  }

  /** Deletes the data directory. If the member is still in the cluster, it can never start again. */
  dropData(): void {
    const { disk } = this.machine;
    const { etcd } = disk;
    disk.etcd = undefined;
    if (etcd) this.registry.dataDeleted(etcd.cluster, etcd.member);
  }

  private async removeSelf(cluster: EtcdCluster, id: string, signal: AbortSignal): Promise<void> {
    const timeout = AbortSignal.any([signal, AbortSignal.timeout(LEAVE_TIMEOUT)]);
    for (;;) {
      try {
        if (cluster.member(id)) cluster.remove(id);
        return;
      } catch (error) {
        if (!(error instanceof EtcdError)) throw error;
        const rejection = asRpcError(error, `failed to leave cluster: failed to remove member ${id}`);
        if (error.message !== UNHEALTHY) throw rejection;
        await next((listener) => cluster.onChange(listener), timeout).catch(() => {
          throw rejection;
        });
      }
    }
  }

  private async begin(signal: AbortSignal): Promise<void> {
    this.set('Preparing', 'Running pre state');
    const { etcd } = this.machine.disk;
    const wasLearner = etcd && this.registry.byId(etcd.cluster)?.member(etcd.member)?.learner;
    if (etcd && !(wasLearner && this.isControlled)) return this.resume(etcd);
    if (etcd) {
      // The controller lets an interrupted learner start over.
      await this.removeSelf(this.registry.byId(etcd.cluster)!, etcd.member, signal);
      this.dropData();
    }
    await this.world.clock.delay(this.world.durations.etcdJoin, signal);
    const { cluster, member } = await this.join(signal);
    this.storeData(cluster, member);
    cluster.start(member.id, this.machine.peer.name);
    this.set('Running', 'Started task etcd');
    await this.promote(cluster, member, signal);
  }

  /**
   * Starts the member in the data directory. Fails when it was removed from the cluster. A learner is not promoted:
   * only the service run that added it does that.
   */
  private resume({ cluster, member }: { cluster: string; member: string }): void {
    this.registry.dataFound(this.machine.talosCluster, { cluster, member });
    [this.currentState, this.reason, this.hasStarted] = ['Running', 'Started task etcd', true];
    const started = this.registry.byId(cluster)?.start(member, this.peer.name, this.peer.version);
    if (!started) throw new Error('the member has been permanently removed from the cluster');
    this.set('Running', 'Started task etcd');
  }

  private async join(signal: AbortSignal): Promise<{ cluster: EtcdCluster; member: Member }> {
    for (;;) {
      await until(
        () => this.cluster !== undefined,
        (listener) => this.registry.onChange(listener),
        signal,
      );
      const cluster = this.cluster!;
      try {
        return { cluster, member: cluster.join(this.peer) };
      } catch (error) {
        if (!(error instanceof EtcdError)) throw error;
        this.set('Preparing', `failed to build initial etcd cluster: error adding member: ${error.message}`);
        await next((listener) => this.registry.onChange(listener), signal);
      }
    }
  }

  private async promote(cluster: EtcdCluster, member: Member, signal: AbortSignal): Promise<void> {
    await this.world.clock.delay(this.world.durations.etcdPromote, signal);
    const stuck = (): boolean => this.world.faults.has('etcd-never-voter', this.machine.peer.name);
    await until(
      () => !stuck(),
      (listener) => this.world.faults.onChange(listener),
      signal,
    );
    for (;;) {
      try {
        if (cluster.member(member.id)) cluster.promote(member.id);
        return;
      } catch (error) {
        if (!(error instanceof EtcdError)) throw error;
        await next((listener) => cluster.onChange(listener), signal);
      }
    }
  }

  private storeData(cluster: EtcdCluster, member: Member): void {
    this.hasStarted = true;
    this.machine.disk.etcd = { cluster: cluster.id, member: member.id };
    this.registry.dataCreated(cluster.id, member.id);
  }

  private set(state: EtcdState, reason: string): void {
    this.currentState = state;
    this.reason = reason;
    for (const listener of [...this.listeners]) listener();
  }
}
