import { randomUUID } from 'node:crypto';
import { tmpdir } from 'node:os';
import { join as joinPath } from 'node:path';
import { DEFAULT_SETTINGS } from '../../../operations/src/runtime/contract/settings';
import { type LifecycleInputs, type StepContext } from '../../../operations/src/runtime/contract/contract';
import type { Holder, Processes } from '../../../operations/src/runtime/processes/processes';
import type { StepDeps } from '../../../operations/src/step/step';
import { continueStep } from '../../../operations/src/lifecycle/steps';
import { TestKubernetes } from './kubernetes';
import { TestLinstor } from './linstor';
import { Machine } from './machine';
import { TestProxmox } from './proxmox';
import { Simulated } from './simulated';
import { STATIC_PODS, talosOf } from './talos';
import { progressLine } from '../../../operations/src/runtime/contract/progress';

export const LEASE = '/apis/coordination.k8s.io/v1/namespaces/kube-system/leases/prox-ops-rollout';
export const RELEASE = { talos: 'v1.13.0', kubernetes: 'v1.36.3', schematic: 'abc123' };
export const CONTROL_PLANES = ['c1', 'c2', 'c3'];
export const WORKERS = ['w1', 'w2', 'w3'];

export interface Run {
  ctx: Partial<StepContext>;
  deps: Partial<StepDeps>;
}

/** The simulation's world with a healthy cluster: three control planes, unless others are given, and three workers. */
export class World {
  readonly simulated = new Simulated();
  readonly clock = this.simulated.clock;
  readonly kubernetes = new TestKubernetes(this.simulated);
  readonly linstor = new TestLinstor(this.simulated);
  readonly talos = talosOf(this.simulated);
  readonly proxmox = new TestProxmox(this.simulated.machines);
  readonly lines: string[] = [];
  /** Holders of the lease that are gone (true) or alive (false). All others are on another machine. */
  readonly proofs = new Map<string, boolean>();
  engineAlive = true;
  engineDestroys = false;
  env: Record<string, string | undefined> = {};
  withoutLinstor = false;
  /** Whether the Kubernetes identity is from the environment. */
  givenIdentity = false;
  /** Created by the first snapshot. */
  readonly snapshots = joinPath(tmpdir(), `prox-ops-test-snapshots-${randomUUID()}`);
  private settings = { ...DEFAULT_SETTINGS, snapshotDirectory: this.snapshots };

  constructor(private readonly controlPlanes = CONTROL_PLANES) {
    for (const name of [...controlPlanes, ...WORKERS]) this.addNode(name);
    // Most tests change c1, and are not about the VIP.
    this.talos.vip = addressOf(controlPlanes.at(-1)!);
    this.kubernetes.put('/apis/apps/v1/namespaces/kube-system/deployments/coredns', {
      metadata: { namespace: 'kube-system', labels: { 'k8s-app': 'kube-dns' } },
      spec: { replicas: 2 },
      status: { availableReplicas: 2 },
    });
    this.kubernetes.put('/apis/discovery.k8s.io/v1/namespaces/kube-system/endpointslices/kube-dns-x', {
      metadata: { namespace: 'kube-system', labels: { 'kubernetes.io/service-name': 'kube-dns' } },
      endpoints: [{ addresses: ['10.96.0.10'], conditions: { ready: true } }],
    });
  }

  /** Adds a worker with a LINSTOR satellite. */
  addWorker(name: string): void {
    this.addNode(name);
  }

  /** Adds the member `ff` to the list of etcd. One that has never started has no name, and is a learner. */
  addDeadMember(hostname: string, address: string): void {
    this.simulated.machines.etcd.members.push({ id: 'ff', hostname, address, learner: hostname === '', disk: 0 });
  }

  set(settings: Partial<LifecycleInputs['settings']>): void {
    this.settings = { ...this.settings, ...settings };
  }

  inputs(name: string, node: Partial<LifecycleInputs['node']> = {}): LifecycleInputs {
    // Only for a control plane that a test works on, so that other tests have only their own pods.
    const mirror = `/api/v1/namespaces/kube-system/pods/kube-apiserver-${name}`;
    if (this.controlPlanes.includes(name) && !this.kubernetes.at(mirror)) this.staticPods(name);
    return {
      node: { ...this.target(name), ...node },
      access: {
        clusterName: 'test',
        kubeconfig: 'users: [{user: {client-key-data: c2VjcmV0LWtleS1kYXRh}}]',
        talosconfig: 'contexts: {}',
        controlPlanes: this.controlPlanes.map(addressOf),
        proxmoxEndpoint: 'https://pve:8006',
        proxmoxToken: 'root@pam!ops=12345678-aaaa-bbbb-cccc-123456789012',
        ...(this.withoutLinstor ? {} : { linstor: { namespace: 'piraeus', selector: 'app=linstor' } }),
      },
      settings: this.settings,
      release: RELEASE,
      vm: String(this.target(name).vmId),
      deletesOnlyItself: true,
    };
  }

  /** A new run with its own id and process. */
  run(id: string): Run {
    const { kubernetes, talos, proxmox, linstor } = this;
    const { givenIdentity } = this;
    const session = {
      kubernetes,
      apiServers: talos.apiServers,
      talos,
      proxmox,
      givenIdentity,
      ...(this.withoutLinstor ? {} : { linstor }),
    };
    return {
      ctx: {
        runId: id,
        holder: `tester@here:${id}`,
        clock: this.clock,
        report: (progress) => void this.lines.push(progressLine(progress)),
      },
      deps: {
        connect: () => Promise.resolve(session),
        proxmox: () => proxmox,
        talos: () => talos,
        processes: this.processes(id),
        every: (ms, callback) => this.clock.every(ms, callback),
        env: this.env,
      },
    };
  }

  /** Takes the lease for the node, like the first leave step, without any other change. */
  async opened(name: string, { ctx, deps }: Run): Promise<void> {
    await this.clock.run(continueStep('turn', this.inputs(name), () => Promise.resolve(), ctx, deps));
  }

  node(name: string): Record<string, unknown> & {
    metadata: { annotations?: Record<string, string> };
    spec?: { unschedulable?: boolean };
  } {
    return this.kubernetes.at(`/api/v1/nodes/${name}`);
  }

  lease(): { spec: Record<string, unknown>; metadata: { annotations: Record<string, string> } } | undefined {
    return this.kubernetes.at(LEASE);
  }

  machine(name: string): Machine {
    return this.talos.machine(addressOf(name));
  }

  pod(name: string, node: string, more: { metadata?: object; spec?: object; status?: object } = {}): void {
    this.kubernetes.put(`/api/v1/namespaces/default/pods/${name}`, {
      metadata: {
        namespace: 'default',
        uid: `uid-${name}`,
        creationTimestamp: new Date(this.clock.now()).toISOString(),
        ownerReferences: [{ kind: 'ReplicaSet', name: 'web', controller: true }],
        ...more.metadata,
      },
      spec: { nodeName: node, ...more.spec },
      status: { phase: 'Running', conditions: [{ type: 'Ready', status: 'True' }], ...more.status },
    });
  }

  /** The mirror pods of a control plane. */
  staticPods(node: string, version = '1'): void {
    const annotations = { 'kubernetes.io/config.mirror': 'hash', 'talos.dev/config-version': version };
    for (const name of STATIC_PODS)
      this.kubernetes.put(`/api/v1/namespaces/kube-system/pods/${name}-${node}`, {
        metadata: {
          namespace: 'kube-system',
          annotations,
          ownerReferences: [{ kind: 'Node', name: node, controller: true }],
        },
        spec: { nodeName: node },
        status: { phase: 'Running', conditions: [{ type: 'Ready', status: 'True' }] },
      });
  }

  ready(name: string, ready: boolean, why = 'kubelet is down'): void {
    const path = `/api/v1/nodes/${name}`;
    const node = this.kubernetes.at(path);
    const conditions = [{ type: 'Ready', status: ready ? 'True' : 'False', message: ready ? '' : why }];
    this.kubernetes.put(path, { ...node, status: { ...node.status, conditions } });
  }

  /** The node is Ready, and its disk is nearly full. */
  fillDisk(name: string): void {
    const path = `/api/v1/nodes/${name}`;
    const node = this.kubernetes.at(path);
    const conditions = ['Ready', 'DiskPressure'].map((type) => ({ type, status: 'True' }));
    this.kubernetes.put(path, { ...node, status: { ...node.status, conditions } });
  }

  /** All lines of progress. */
  get log(): string {
    return this.lines.join('\n');
  }

  private target(name: string): LifecycleInputs['node'] {
    const role = name.startsWith('c') ? 'controlplane' : 'worker';
    return {
      name,
      role,
      vmId: vmIdOf(name),
      uuid: uuidOf(name),
      host: 'pve1',
      address: addressOf(name),
      satellite: role === 'worker',
    };
  }

  private addNode(name: string): void {
    const { simulated } = this;
    const node = this.target(name);
    simulated.addNode({ ...node, hardware: {} } as never, RELEASE);
    this.kubernetes.remove(`/api/v1/namespaces/kube-system/pods/kube-apiserver-${name}`);
    this.talos.machines.push(new Machine(simulated.machines.of(name)!, simulated.machines));
  }

  private processes(id: string): Processes {
    const self: Holder = { host: 'here', scope: 'boot', pid: 1, start: id, engine: [] };
    return {
      self: () => self,
      engineAlive: () => this.engineAlive,
      endWithEngine: () => undefined,
      engineDestroys: () => this.engineDestroys,
      gone: (holder) => this.proofs.get(holder.start),
    };
  }
}

export function addressOf(name: string): string {
  return `10.0.${name.startsWith('c') ? 0 : 1}.${name.slice(1)}`;
}

function vmIdOf(name: string): number {
  return (name.startsWith('c') ? 8000 : 8010) + Number(name.slice(1));
}

function uuidOf(name: string): string {
  return `00000000-0000-4000-8000-00000000${vmIdOf(name)}`;
}
