import type { Boot, PodSettings } from './context.js';
import { until } from './waiting.js';

const CRASH_LOOP = {
  restartCount: 3,
  state: { waiting: { reason: 'CrashLoopBackOff' } },
  lastState: { terminated: { reason: 'Error', exitCode: 1 } },
};

/**
 * The static pods of a control plane during one boot. Talos defines them once etcd is healthy, the kubelet finds them some
 * time later, and the API server is ready after that.
 */
export class StaticPods {
  defined: PodSettings | undefined;
  started: PodSettings | undefined;
  /** Whether the API server answers. Its pod is Ready either way. */
  serves = false;
  private crashes = false;
  private run = new AbortController();

  constructor(private readonly boot: Boot) {}

  /** What the kubelet says about each, by NAMESPACE/POD. */
  get statuses(): Record<string, object> {
    const statusOf = (name: string): object => {
      const ready = name !== 'kube-apiserver' || !this.crashes;
      const container = ready ? { restartCount: 0, state: { running: {} } } : CRASH_LOOP;
      const conditions = [{ type: 'Ready', status: ready ? 'True' : 'False' }];
      return { phase: 'Running', conditions, containerStatuses: [{ name, ready, ...container }] };
    };
    const names = this.started ? ['kube-apiserver', 'kube-controller-manager', 'kube-scheduler'] : [];
    return Object.fromEntries(names.map((name) => [`kube-system/${name}-${this.boot.guest.node}`, statusOf(name)]));
  }

  /** Call when etcd or the configuration may have changed. */
  update(): void {
    const { etcd, configuration, fleet, guest } = this.boot;
    if (etcd?.state !== 'Running') return this.remove();
    if (!etcd.healthy || !configuration) return;
    fleet.vip.campaign(guest.node);
    const wanted = configuration.staticPods;
    if (wanted.revision === this.defined?.revision) return;
    this.defined = wanted;
    this.start(fleet.world.durations.staticPods);
  }

  /** The kubelet starts it again at once. */
  stopApiServer(): void {
    this.set(this.started, false);
    this.start(0);
  }

  remove(): void {
    if (!this.defined) return;
    this.defined = undefined;
    this.run.abort();
    this.boot.fleet.vip.abandon(this.boot.guest.node);
    this.set(undefined, false);
  }

  private start(after: number): void {
    const { fleet, guest } = this.boot;
    const { clock, durations, faults } = fleet.world;
    this.run.abort();
    const { signal } = (this.run = new AbortController());
    const start = async (): Promise<void> => {
      await until(
        () => !this.boot.node.kubeletCrashes,
        (listener) => fleet.onChange(listener),
        signal,
      );
      await clock.delay(after, signal);
      const isNew = this.started !== this.defined;
      if (isNew) this.crashes = faults.occurs('api-server-crashes', guest.node);
      this.set(this.defined, false);
      await clock.delay(durations.podStart, signal);
      this.set(this.defined, !this.crashes);
    };
    start().catch((error: unknown) => fleet.failed(`static pods of ${guest.node}`, error));
  }

  private set(started: PodSettings | undefined, serves: boolean): void {
    const { fleet, guest } = this.boot;
    [this.started, this.serves] = [started, serves];
    const { version = '', revision = '' } = started ?? {};
    fleet.world.events.emit({ type: 'machine.static-pods', node: guest.node, version, revision, serves });
    fleet.changed();
  }
}
