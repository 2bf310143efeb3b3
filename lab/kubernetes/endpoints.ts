import type { Machines, World } from '../world/world.js';
import { TcpProxy } from './proxy.js';

/** An address that serves the Kubernetes API. */
interface Endpoint {
  proxy: TcpProxy;
  /** The node that has the address. */
  holder: string;
}

/**
 * Serves the Kubernetes API on the address of each running control plane, and on the virtual IP if its holder serves.
 * These are TCP proxies to the real API server. So a machine that stops loses its connections, and without etcd quorum
 * all are lost.
 */
export class ApiEndpoints {
  private readonly endpoints = new Map<string, Endpoint>();
  private target: { host: string; port: number; virtual: string } | undefined;
  private reachable = false;
  private accepted = 0;
  private pending = false;
  private readonly unsubscribe: (() => void)[];

  constructor(
    private readonly world: World,
    private readonly machines: () => Machines,
    private readonly onChange: (reachable: boolean) => void,
  ) {
    this.unsubscribe = [
      world.events.subscribe(({ type }) => {
        if (type === 'etcd.quorum' || type === 'etcd.member' || type.startsWith('machine.')) this.updateSoon();
      }),
      world.faults.onChange(({ name }) => {
        if (name === 'kubernetes-api-down') this.update();
      }),
    ];
  }

  /** @param virtual host of the cluster's endpoint. */
  open(apiServer: { host: string; port: number }, virtual: string): void {
    this.target = { ...apiServer, virtual };
    this.update();
  }

  /** Closes all connections and refuses new ones until `open`. */
  stopServing(): void {
    this.target = undefined;
    this.update();
  }

  close(): void {
    for (const stop of this.unsubscribe) stop();
    this.stopServing();
  }

  /** Waits until the event's other listeners have updated their state. */
  private updateSoon(): void {
    if (this.pending) return;
    this.pending = true;
    setImmediate(() => {
      this.pending = false;
      this.update();
    });
  }

  private update(): void {
    const wanted = this.wanted();
    for (const [address, endpoint] of [...this.endpoints]) {
      const holder = wanted.get(address);
      if (holder === undefined) this.remove(address, endpoint);
      else if (holder !== endpoint.holder) moveTo(holder, endpoint);
    }
    for (const [address, holder] of wanted)
      if (this.target && !this.endpoints.has(address)) this.add(address, holder, this.target);
    if (wanted.size > 0 === this.reachable) return;
    this.reachable = wanted.size > 0;
    this.world.events.emit({ type: 'kubernetes.api', reachable: this.reachable });
    this.onChange(this.reachable);
  }

  /** The node of each address. */
  private wanted(): Map<string, string> {
    if (!this.target || this.world.faults.has('kubernetes-api-down')) return new Map();
    const serving = this.machines().hasQuorum() ? this.machines().apiServers() : [];
    const wanted = new Map(serving.map((machine) => [machine.address, machine.node]));
    const { virtual } = this.target;
    const holder = serving.find(({ holdsVip }) => holdsVip);
    return holder && !wanted.has(virtual) ? wanted.set(virtual, holder.node) : wanted;
  }

  private add(address: string, holder: string, target: { host: string; port: number }): void {
    const proxy = new TcpProxy({
      listen: { host: address, port: this.world.network.ports.kubernetes },
      target: { host: target.host, port: target.port },
      admits: () => this.admits(),
      onError: ({ message }) => this.world.events.emit({ type: 'lab.failure', part: 'kubernetes-endpoint', message }),
    });
    this.endpoints.set(address, { proxy, holder });
  }

  private remove(address: string, endpoint: Endpoint): void {
    this.endpoints.delete(address);
    endpoint.proxy.close();
  }

  private admits(): boolean {
    this.accepted += 1;
    return this.accepted % 2 === 1 || !this.world.faults.has('kubernetes-api-flaps');
  }
}

/** The virtual IP moves to another machine, so existing connections are lost. */
function moveTo(holder: string, endpoint: Endpoint): void {
  endpoint.holder = holder;
  endpoint.proxy.cut();
}
