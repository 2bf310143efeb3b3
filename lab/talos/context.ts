import type { Hardware, Hypervisors, Kubernetes, Machine, Storage, World } from '../world/world.js';
import type { Discovery } from './discovery.js';
import type { EtcdRegistry } from './etcd/registry.js';
import type { ImageFactory } from './factory/image-factory.js';
import type { Trust } from './trust.js';
import type { VipElection } from './vip-election.js';
import type { BootLog } from './boot-log.js';
import type { MachineConfiguration } from './configuration.js';
import type { InstalledSystem, SystemDisk } from './disk.js';
import type { EtcdService, Membership } from './etcd/service.js';
import type { ServiceLogs } from './logs.js';
import type { MachineNetwork } from './network.js';
import type { ResourceStore } from './resources/store.js';
import type { ServiceTable } from './services.js';
import type { Stage } from './status.js';

// The fleet, its machines and their API refer to each other. They do so through the types of this file.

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
  readonly discovery: Discovery;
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

/** Information about the caller of an API method. */
export interface CallContext {
  /** os:admin, os:operator, os:reader, os:etcd:backup */
  roles: readonly string[];
  /** Aborted when the caller disconnects or the machine stops. */
  signal: AbortSignal;
}

/** Handles a unary call. The request is the decoded message with default values. */
export type Unary = (guest: Guest, request: never, context: CallContext) => object | Promise<object>;

export type Send = (message: object) => Promise<void>;

/** Handles a streaming call. The stream ends when the promise resolves. */
export type Streaming = (guest: Guest, request: never, send: Send, context: CallContext) => Promise<void>;

/** Handlers by method path, for example /machine.MachineService/Reboot. */
export interface Methods {
  unary: Record<string, Unary>;
  streaming: Record<string, Streaming>;
}

/** Finds other machines to forward calls to. */
export interface Peers {
  /** @throws RpcError Unavailable when the address cannot be reached. */
  reach(from: Guest, address: string): Guest;
}

/**
 * How a boot ended. reboot: by Talos; reset: by the hypervisor; halt: shut down by Talos; off: shut down at the
 * hypervisor's request. A power cut rejects the promise instead.
 */
export type Outcome = 'reboot' | 'reset' | 'halt' | 'off';

export interface PodSettings {
  /** Of Kubernetes. */
  version: string;
  /** Differs when the configuration of the pods does. */
  revision: string;
}

/** A machine, as its services and its API see it. See `guest.ts`. */
export interface Guest {
  readonly boot: Boot | undefined;
  readonly vmid: number;
  readonly generation: number;
  readonly hardware: Hardware;
  readonly address: string;
  readonly node: string;
}

/** The same for one boot. See `boot.ts`. */
export interface Boot {
  /** See `FirstStart`. */
  readonly firstStart: {
    readonly lacks: 'time' | 'images' | undefined;
    readonly membership: Membership;
    acceptBootstrap(bootstrap: () => void): void;
  };
  readonly id: string;
  readonly fleet: FleetContext;
  readonly guest: Guest;
  readonly disk: SystemDisk;
  readonly log: BootLog;
  readonly logs: ServiceLogs;
  readonly network: MachineNetwork;
  readonly services: ServiceTable;
  readonly resources: ResourceStore;
  readonly system: InstalledSystem;
  readonly node: NodeControls;
  /** See `volumes.ts`. */
  readonly volumes: { readonly statuses: ReadonlyMap<string, object> };
  readonly signal: AbortSignal;
  readonly stage: Stage;
  readonly reachable: boolean;
  configuration: MachineConfiguration | undefined;
  readonly persisted: MachineConfiguration | undefined;
  etcd: EtcdService | undefined;
  up: boolean;
  finish(outcome: Outcome): void;
  beginSequence(): boolean;
  endSequence(): void;
  configure(configuration: MachineConfiguration): void;
  reconfigure(next: MachineConfiguration): void;
  persist(next: MachineConfiguration): void;
  revertAfter(milliseconds: number): void;
  cancelRevert(): void;
  setStage(stage: Stage): void;
  refresh(): void;
  machine(): Machine;
  serves(path: string): boolean;
  announceWrite(path: string): void;
}

/** See `node-services.ts` and `static-pods.ts`. */
interface NodeControls {
  readonly kubeletVersion: string;
  readonly kubeletCrashes: boolean;
  readonly staticPods: {
    readonly defined: PodSettings | undefined;
    readonly started: PodSettings | undefined;
    readonly serves: boolean;
    readonly statuses: Record<string, object>;
    stopApiServer(): void;
    remove(): void;
  };
  stop(): void;
  restartKubelet(): void;
}
