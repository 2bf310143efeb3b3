import { VipElection } from '../../../lab/talos/vip-election';
import type { VirtualClock } from '../clock';
import type { ApiServer } from './apiServer';
import type { Vm } from './vm';

/** Milliseconds. */
const PODS_FOUND = 10_000;
const READY = 4_000;
const VIP_LEASE = 60_000;

/** The API server of each control plane, and the VIP. */
export class ControlPlanes {
  readonly vip: VipElection;
  private readonly servers = new Map<string, { vm: Vm; ready: boolean }>();

  constructor(
    private readonly clock: VirtualClock,
    private readonly api: ApiServer,
    private readonly isBroken: (vm: Vm) => boolean,
  ) {
    this.vip = new VipElection(
      (expire) => void clock.after(VIP_LEASE, expire),
      () => undefined,
    );
  }

  /** Whether Talos defines the node's static pods. */
  isDefined(node: string): boolean {
    return this.servers.has(node);
  }

  /** Nodes whose API server is ready, as long as etcd has a quorum. */
  serving(): string[] {
    const nodes: string[] = [];
    for (const { vm, ready } of this.servers.values()) if (ready && !this.isBroken(vm)) nodes.push(vm.name);
    return nodes;
  }

  /** The machine's etcd member is a running voter. @param ready it has been for long. */
  start(vm: Vm, ready = false): void {
    const server = { vm, ready };
    this.servers.set(vm.name, server);
    this.vip.campaign(vm.name);
    if (ready) return this.mirror(vm.name);
    this.clock.after(PODS_FOUND, () => void (this.servers.get(vm.name) === server && this.mirror(vm.name)));
    this.clock.after(PODS_FOUND + READY, () => void (server.ready = true));
  }

  restartApiServer(vm: Vm): void {
    if (this.isDefined(vm.name)) this.start(vm);
  }

  /** The machine's etcd has stopped. */
  stop(node: string): void {
    this.vip.abandon(node);
    if (this.servers.delete(node)) this.api.remove(pathOf(node));
  }

  /** The pod has no probe, so it is Ready whether it serves or not. */
  mirror(node: string): void {
    const version = this.servers.get(node)?.vm.apiServer;
    const containers =
      version === undefined ? [] : [{ name: 'kube-apiserver', image: `registry.k8s.io/kube-apiserver:${version}` }];
    this.api.put(pathOf(node), {
      metadata: {
        namespace: 'kube-system',
        annotations: { 'kubernetes.io/config.mirror': node },
        ownerReferences: [{ kind: 'Node', name: node, controller: true }],
      },
      spec: { nodeName: node, containers },
      status: { phase: 'Running', conditions: [{ type: 'Ready', status: 'True' }] },
    });
  }
}

function pathOf(node: string): string {
  return `/api/v1/namespaces/kube-system/pods/kube-apiserver-${node}`;
}
