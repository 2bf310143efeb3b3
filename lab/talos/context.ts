import type { Hypervisors, Kubernetes, Storage, World } from '../world/world.js';
import type { EtcdRegistry } from './etcd/registry.js';
import type { ImageFactory } from './factory/image-factory.js';
import type { Guest } from './guest.js';
import type { Methods } from './rpc/call.js';
import type { Peers } from './rpc/router.js';
import type { Trust } from './trust.js';
import type { VipElection } from './vip-election.js';

/** What all machines of a fleet share. */
export interface FleetContext {
  readonly world: World;
  readonly hypervisors: Hypervisors;
  readonly kubernetes: Kubernetes;
  readonly storage: Storage;
  /** Path of the real talosctl. */
  readonly talosctl: string;
  readonly images: ImageFactory;
  readonly trust: Trust;
  readonly etcd: EtcdRegistry;
  readonly vip: VipElection;
  readonly methods: Methods;
  readonly peers: Peers;
  /** Machines that are powered on. */
  guests(): Guest[];
  /** Notifies listeners that a machine started or stopped, or that etcd changed. */
  changed(): void;
  /** Calls `listener` after every such change. @returns a function that unsubscribes. */
  onChange(listener: () => void): () => void;
  /** Reports an error in the lab. Ignores AbortErrors. */
  failed(part: string, error: unknown): void;
  /** Whether any Kubernetes API server is available. */
  kubernetesServes(): boolean;
}
