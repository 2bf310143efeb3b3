import { TalosError } from '@prox-ops/operations/clients/talos';
import type { MachineStatus } from '@prox-ops/operations/clients/talosOutput';
import type { Vm } from './vm';

export const OUTSIDE_SERVICES = ['gateway', 'name server', 'time', 'registry'] as const;
export type OutsideService = (typeof OUTSIDE_SERVICES)[number];

const GATEWAY = '127.251.0.254';
const KUBELET = 'ghcr.io/siderolabs/kubelet:v1';
/** A machine whose configuration names this address as its time server or name server does not need the others. */
export const SPARE_SERVER = '127.251.0.250';

/**
 * What machines need from outside the cluster, with the answers of Talos 1.13. etcd, the kubelet and trustd start only once the
 * machine has the time, and a new machine must pull their images. A machine that runs does not notice a loss.
 */
export class Outside {
  private lost: OutsideService | undefined;
  /** With the boot in which each began to wait. */
  private readonly waiting = new Map<Vm, string>();
  private readonly lacksImages = new WeakSet<Vm>();
  configurationOf: (vm: Vm) => string = () => '';

  constructor(private readonly resume: (vm: Vm) => void) {}

  lose(service: OutsideService): void {
    this.lost = service;
  }

  restore(): void {
    this.lost = undefined;
    for (const vm of [...this.waiting.keys()]) this.tryAgain(vm);
  }

  /** Call for a machine with an empty disk. */
  forgetImages(vm: Vm): void {
    this.lacksImages.add(vm);
  }

  /** Call when the machine has got another configuration. */
  tryAgain(vm: Vm): void {
    if (this.waits(vm)) this.resume(vm);
  }

  /** Call when the machine would start its services. */
  holdsBack(vm: Vm): boolean {
    const lacks = this.lackOf(vm);
    const isHeld = lacks !== undefined && (lacks !== 'registry' || this.lacksImages.has(vm));
    if (isHeld) this.waiting.set(vm, vm.bootId);
    else {
      this.waiting.delete(vm);
      this.lacksImages.delete(vm);
    }
    return isHeld;
  }

  waits(vm: Vm): boolean {
    return vm.running && this.waiting.get(vm) === vm.bootId;
  }

  private lackOf(vm: Vm): OutsideService | undefined {
    const hasSpare = this.configurationOf(vm).includes(SPARE_SERVER);
    return hasSpare && (this.lost === 'time' || this.lost === 'name server') ? undefined : this.lost;
  }

  statusOf(vm: Vm): MachineStatus {
    const time = this.lost === 'registry' ? [] : ['time: time is not synced'];
    const etcd = vm.node?.role === 'controlplane' ? ', etcd not running' : '';
    return { stage: 'booting', ready: false, unmet: [...time, `services: kubelet not running${etcd}`] };
  }

  get serviceState(): string {
    return this.lost === 'registry' ? 'Preparing: Running pre state' : 'Waiting: Waiting for time sync';
  }

  /** @throws TalosError as `talosctl time` does. */
  queryTime(vm: Vm, server = 'time.example.org'): void {
    const lacks = this.lackOf(vm);
    const fail = (why: string): never => {
      throw new TalosError('other', `error querying NTP server "${server}": ${why}`);
    };
    if (lacks === 'gateway' || lacks === 'name server') fail(`lookup ${server} on 127.0.0.53:53: server misbehaving`);
    if (server.endsWith('.invalid')) fail(`lookup ${server} on 127.0.0.53:53: no such host`);
    if (lacks === 'time') fail(`read udp ${vm.address}:40123->192.0.2.123:123: i/o timeout`);
  }

  logOf(vm: Vm, source: string): string[] {
    if (source !== 'machined' || this.lost !== 'registry' || !this.waits(vm)) return [];
    return [`retrying error: failed to pull image "${KUBELET}": dial tcp 192.0.2.5:443: i/o timeout`];
  }

  get arpTable(): string {
    return `${GATEWAY} 0x1 ${this.lost === 'gateway' ? '0x0 00:00:00:00:00:00' : '0x2 02:00:00:00:00:01'} * eth0`;
  }

  readonly specs = {
    routes: [{ dst: '', gateway: GATEWAY }],
    resolvers: [{ dnsServers: [GATEWAY] }],
    timeservers: [{ timeServers: ['time.example.org'] }],
  };
}
