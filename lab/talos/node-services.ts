import { isDeepStrictEqual } from 'node:util';
import type { Boot } from './context.js';
import type { MachineConfiguration } from './configuration.js';
import type { Affiliate } from './discovery.js';
import { EtcdService, hasMembershipController } from './etcd/service.js';
import { parseVersion } from './factory/version.js';
import { KubeletProcess } from './kubelet.js';
import { StaticPods } from './static-pods.js';
import type { Readiness } from './status.js';
import { until } from './waiting.js';
import { isSystemDisk } from '../world/world.js';
import { etcdAddresses } from './own-addresses.js';

/** Milliseconds between checks whether the machine's Node is Ready. */
const NODE_POLL_INTERVAL = 250;

/** Runs a configured machine's etcd, kubelet and LINSTOR satellite during one boot. */
export class NodeServices {
  readonly staticPods: StaticPods;
  private readonly process: KubeletProcess;
  /** Whether the kubelet is in contact with the cluster. */
  private kubelet: 'off' | 'waiting' | 'up' = 'off';
  private stopped = false;
  private satellite = false;
  private nodeReady = false;
  private kubeletStopped = new AbortController();
  private wrongVersion: string | undefined;

  constructor(private readonly boot: Boot) {
    this.staticPods = new StaticPods(boot);
    this.process = new KubeletProcess(boot);
  }

  /** The version that the kubelet reports. The fault wrong-kubelet-version changes it. */
  get kubeletVersion(): string {
    return this.wrongVersion ?? this.boot.configuration?.kubelet ?? '';
  }

  get kubeletCrashes(): boolean {
    return this.process.crashes;
  }

  /** Whether the boot sequence can finish. It waits for the kubelet, and for a healthy etcd if Talos lists that. */
  get started(): boolean {
    const { configuration, etcd } = this.boot;
    return (
      !this.kubeletCrashes && (configuration?.role === 'worker' || etcd?.healthy === true || etcd?.isListed === false)
    );
  }

  start(configuration: MachineConfiguration): void {
    const { boot } = this;
    const { world, images } = boot.fleet;
    if (world.faults.occurs('wrong-kubelet-version', boot.guest.node))
      this.wrongVersion = previousMinor(configuration.kubelet);
    boot.services.startConfigured(configuration.role, images.extensionsOf(boot.system.schematic));
    this.process.start();
    this.followConfiguration();
  }

  private get affiliate(): Affiliate {
    const { disk, guest, system } = this.boot;
    const { clusterId: cluster, role, hasKubeSpan } = this.boot.configuration!;
    const { node, address } = guest;
    return { identity: disk.identity, cluster, node, address, role, talosVersion: system.version, hasKubeSpan };
  }

  /** Stops kubelet, satellite and etcd. */
  stop(): void {
    const { signal, fleet, guest } = this.boot;
    // Only in a shutdown, not when the power is cut.
    if (!signal.aborted) fleet.vip.resign(guest.node);
    if (this.boot.up) fleet.discovery.abandon(this.boot.disk.identity);
    this.stopped = true;
    this.process.stop();
    this.leaveCluster();
  }

  private leaveCluster(): void {
    this.disconnectKubelet();
    this.stopSatellite();
    this.staticPods.remove();
    this.boot.etcd?.stop();
  }

  restartKubelet(): void {
    const { fleet, guest, up } = this.boot;
    if (!up || this.stopped) return;
    // Talos resigns when it loses sight of the API server's pod.
    if (this.staticPods.started) fleet.vip.resign(guest.node);
    this.process.stop();
    this.process.start();
    this.followConfiguration();
    fleet.changed();
  }

  /** Pods outlive a kubelet that crashes. A machine without its network loses everything. */
  private followConfiguration(): void {
    const { configuration, network, etcd } = this.boot;
    if (this.boot.up) this.boot.fleet.discovery.announce(this.affiliate);
    if (network.cutOff) {
      this.leaveCluster();
      this.boot.etcd = undefined;
      return;
    }
    if (this.kubeletCrashes) this.disconnectKubelet();
    else this.connectKubelet();
    if (configuration?.role === 'controlplane' && !etcd) this.startEtcd(configuration);
  }

  private connectKubelet(): void {
    if (this.kubelet !== 'off') return;
    this.kubelet = 'waiting';
    this.kubeletStopped = new AbortController();
    const { signal, fleet, guest } = this.boot;
    this.runKubelet(AbortSignal.any([signal, this.kubeletStopped.signal])).catch((error: unknown) =>
      fleet.failed(`kubelet of ${guest.node}`, error),
    );
  }

  private disconnectKubelet(): void {
    const { fleet, guest } = this.boot;
    this.kubeletStopped.abort();
    if (this.kubelet === 'up') fleet.kubernetes.kubeletDown(guest.node);
    this.kubelet = 'off';
    this.nodeReady = false;
  }

  /** Input for the MachineStatus resource; undefined without a configuration. */
  readiness(): Readiness | undefined {
    const { configuration, guest } = this.boot;
    if (!configuration) return undefined;
    const { nodeReady } = this;
    return {
      role: configuration.role,
      node: guest.node,
      nodeReady,
      nodeKnown: this.kubelet === 'up',
      lacksTime: this.boot.firstStart.lacks === 'time',
    };
  }

  /** Copies etcd's state to the service table. */
  updateEtcdService(): void {
    const { etcd, services } = this.boot;
    if (!etcd?.isListed) return;
    services.set('etcd', etcd.state, etcd.message, etcd.state === 'Running' ? etcd.healthy : undefined);
  }

  /** Restarts the kubelet when its settings change, and updates the Node. */
  configurationChanged(before: MachineConfiguration, next: MachineConfiguration): void {
    if (this.stopped) return;
    if (isDeepStrictEqual(before.v1alpha1.machine?.kubelet, next.v1alpha1.machine?.kubelet)) this.followConfiguration();
    else this.restartKubelet();
    const { etcd, system } = this.boot;
    const hasOtherEtcd = !isDeepStrictEqual(before.v1alpha1.cluster?.etcd, next.v1alpha1.cluster?.etcd);
    // Talos 1.15 does not ask the other members first.
    if (hasOtherEtcd && hasMembershipController(system.version) && etcd?.membership.phase === 'member') {
      etcd.stop();
      this.startEtcd(next);
    }
    const ofNode = ({ kubelet, nodeLabels, nodeTaints }: MachineConfiguration) => [kubelet, nodeLabels, nodeTaints];
    if (this.kubelet === 'up' && !isDeepStrictEqual(ofNode(before), ofNode(next)))
      this.boot.fleet.kubernetes.kubeletUp(this.boot.machine());
  }

  private startEtcd(configuration: MachineConfiguration): void {
    const { boot } = this;
    const { fleet, guest, disk } = boot;
    const peer = { name: guest.node, address: guest.address, advertised: etcdAddresses(configuration, guest.address) };
    const etcd = new EtcdService(fleet.world, fleet.etcd, { talosCluster: configuration.clusterId, peer, disk });
    boot.etcd = etcd;
    etcd.onChange(() => {
      boot.refresh();
      // Kubelets wait for an API server. With a single control plane node, no other event reports the first one.
      fleet.changed();
    });
    etcd.start(boot.signal);
  }

  private async runKubelet(signal: AbortSignal): Promise<void> {
    const { fleet } = this.boot;
    const cutOffFor = fleet.discovery.shadowedFor(this.affiliate);
    if (cutOffFor > 0) await fleet.world.clock.delay(cutOffFor, signal);
    await until(
      () => fleet.kubernetesServes(),
      (listener) => fleet.onChange(listener),
      signal,
    );
    signal.throwIfAborted();
    this.kubelet = 'up';
    fleet.kubernetes.kubeletUp(this.boot.machine());
    this.boot.refresh();
    await this.followNode(signal);
  }

  /** Tracks whether the Node is Ready. Starts the satellite when it is, or after the time that this usually takes. */
  private async followNode(signal: AbortSignal): Promise<void> {
    const { world, kubernetes } = this.boot.fleet;
    const deadline = world.clock.now() + world.durations.kubelet + world.durations.satellite;
    for (;;) {
      const ready = kubernetes.nodeReady(this.boot.guest.node);
      // Only a machine without a VM still runs when prox-ops deletes its Node.
      if (this.boot.guest.hardware.metal && kubernetes.nodeDeleted?.(this.boot.guest.node)) this.stopSatellite();
      else if (ready || world.clock.now() >= deadline) this.startSatellite();
      if (ready !== this.nodeReady) {
        this.nodeReady = ready;
        this.boot.fleet.changed();
      }
      await world.clock.delay(NODE_POLL_INTERVAL, signal);
    }
  }

  private stopSatellite(): void {
    if (this.satellite) this.boot.fleet.storage.satelliteDown(this.boot.guest.node);
    this.satellite = false;
  }

  private startSatellite(): void {
    if (this.satellite) return;
    const machine = this.boot.machine();
    const hasData = machine.hardware.disks.some((disk) => !isSystemDisk(disk));
    if (!hasData || !machine.extensions.includes('siderolabs/drbd')) return;
    this.satellite = true;
    this.boot.fleet.storage.satelliteUp(machine);
  }
}

/** The previous minor release, as if the kubelet had not been upgraded. */
function previousMinor(version: string): string {
  const found = parseVersion(version);
  return found ? `v${found.major}.${found.minor - 1}.0` : 'v0.0.0';
}
