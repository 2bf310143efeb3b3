import type { Boot } from './context.js';
import { hasMembershipController, type Membership } from './etcd/service.js';
import { whyUnreachable } from './rpc/images.js';
import { hasTime } from './rpc/time.js';
import { forever } from './waiting.js';

/** A new machine starts its kubelet and etcd only when it has the time, and has pulled their images. */
export class FirstStart {
  lacks: 'time' | 'images' | undefined;
  /** Talos accepts a bootstrap before it has etcd's image, and forgets it in a reboot. */
  acceptedBootstrap?: () => void;
  /** Call when the configuration has changed. */
  tryAgain: () => void = () => undefined;

  constructor(private readonly boot: Boot) {}

  async awaitNeeds(): Promise<void> {
    const { services, signal } = this.boot;
    while ((this.lacks = this.missing()) !== undefined) {
      for (const service of Object.keys(this.images).filter((name) => name !== 'etcd' || !this.hidesEtcd))
        if (this.lacks === 'time') services.set(service, 'Waiting', 'Waiting for time sync', undefined);
        else services.set(service, 'Preparing', 'Running pre state', undefined);
      this.boot.refresh();
      await Promise.race([new Promise<void>((resolve) => (this.tryAgain = resolve)), forever(signal)]);
    }
  }

  acceptBootstrap(bootstrap: () => void): void {
    this.acceptedBootstrap = bootstrap;
    this.boot.services.set('etcd', 'Preparing', 'Running pre state', undefined);
    this.boot.refresh();
  }

  /** Until etcd starts. Its certificates need the time, but only its service needs the image. */
  get membership(): Membership {
    if (this.lacks !== 'images') return { phase: 'preparing' };
    return { phase: this.acceptedBootstrap ? 'member' : 'joining' };
  }

  private get hidesEtcd(): boolean {
    return hasMembershipController(this.boot.system.version);
  }

  /** By service. */
  private get images(): Record<string, string> {
    const { role, kubelet } = this.boot.configuration!;
    return {
      kubelet: `ghcr.io/siderolabs/kubelet:${kubelet}`,
      ...(role === 'controlplane' && { etcd: 'registry.k8s.io/etcd:v3.6.9' }),
    };
  }

  private missing(): FirstStart['lacks'] {
    if (!hasTime(this.boot.guest)) return 'time';
    for (const image of Object.values(this.images)) {
      const why = whyUnreachable(this.boot, image);
      if (why === undefined) continue;
      this.boot.logs.machined(
        `retrying error: failed to pull image "${image}": failed to resolve reference "${image}": ${why}`,
      );
      return 'images';
    }
    return undefined;
  }
}
