import type { Budget, Pod, Node } from '../../../../operations/src/clients/kubernetesObjects';
import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { DEFAULT_SETTINGS } from '../../../../operations/src/runtime/contract/settings';
import { formBatches, nextBatch } from '../../../../operations/src/preflight/batches/batches';
import type { NodeChange, PreflightRequest } from '../../../../operations/src/preflight/request';
import type { ClusterSnapshot as Snapshot, KubernetesState } from '../../../../operations/src/preflight/snapshot';
import { LinstorSystem } from '../../../../operations/src/systems/linstor/linstor';
import { isDiskful } from '../../../../operations/src/systems/linstor/rules';
import { diskful } from '../../support/linstor';
import { POOL } from '../../support/linstorCluster';
import type { LinstorSnapshot } from '../../../../operations/src/systems/linstor/client/types';
import { NO_DETAILS } from '../../support/preflight';
import { linstorReport } from '../../../../operations/src/systems/linstor/api';

const RELEASE = { talos: 'v1.13.0', kubernetes: 'v1.36.3' };
const KIB_PER_GIB = 1024 * 1024;
const sorted = (numbers: number[]) => numbers.toSorted((a, b) => a - b);
/** No node has data on its own disk. */
const storage: KubernetesState['storage'] = {
  systems: [],
  cluster: { nodes: [], pods: [], claims: [], volumes: [] },
  lastCopies: () => [],
};

/** A healthy cluster with three control planes, and with free space on every worker. */
class Cluster {
  snapshots: LinstorSnapshot[] = [];
  readonly nodes: Node[];
  readonly pods: Pod[] = [];
  readonly budgets: Budget[] = [];
  readonly resources: ReturnType<typeof diskful>[] = [];
  readonly free = new Map<string, number>();
  readonly changes: NodeChange[];
  placeCount = 1;

  constructor(workers: number, hosts = workers) {
    const names = ['c1', 'c2', 'c3', ...Array.from({ length: workers }, (_, index) => `w${index + 1}`)];
    this.nodes = names.map(schedulable);
    for (const name of names.slice(3)) this.free.set(name, 1000 * KIB_PER_GIB);
    this.changes = names.map((name, index) => change(name, index, (index - 3) % hosts));
  }

  replica(resource: string, node: string, gib = 1, flags: string[] = []): void {
    this.resources.push({
      ...diskful(resource, node, gib * KIB_PER_GIB, 'UpToDate'),
      ...(flags.length > 0 && { flags }),
    });
  }

  pod(app: string, node: string, spec: object = {}, more: object = {}): void {
    this.pods.push({
      metadata: {
        name: `${app}-${this.pods.length}`,
        namespace: 'default',
        labels: { app },
        ownerReferences: [{ kind: 'ReplicaSet', name: app, controller: true }],
        ...more,
      },
      spec: { nodeName: node, ...spec },
      status: { phase: 'Running', conditions: [{ type: 'Ready', status: 'True' }] },
    });
  }

  budget(app: string, disruptionsAllowed: number): void {
    const metadata = { name: app, namespace: 'default' };
    this.budgets.push({ metadata, spec: { selector: { matchLabels: { app } } }, status: { disruptionsAllowed } });
  }

  snapshot(more: Partial<Snapshot> = {}, state: Partial<KubernetesState> = {}): Snapshot {
    const { nodes, pods, budgets, resources } = this;
    const none = {
      namespaces: [],
      claims: [],
      volumes: [],
      classes: [],
      csiNodes: [],
      controllers: { sets: new Map(), databases: new Map() },
      attachments: [],
      removedKinds: {},
    };
    const view = {
      nodes: [...this.free.keys()].map((name) => ({ name, type: 'SATELLITE', connection_status: 'ONLINE' })),
      resources,
      pools: [...this.free].map(([node_name, free_capacity]) => ({
        node_name,
        storage_pool_name: POOL,
        provider_kind: 'LVM',
        free_capacity,
      })),
      groups: [{ name: 'g', select_filter: { place_count: this.placeCount } }],
      definitions: resources.map(({ name }) => ({ name, resource_group_name: 'g' })),
      snapshots: this.snapshots,
      props: {},
      restVersion: '1.27.0',
    };
    const systems = [new LinstorSystem(view, storage.cluster, { volumes: [], satellites: [] })];
    const kubernetes = { nodes, pods, budgets, ...none, storage: { ...storage, systems } };
    return {
      at: 0,
      kubernetes: { value: { ...kubernetes, ...state } },
      etcd: { trouble: 'not asked' },
      proxmox: { trouble: 'not asked' },
      storageApis: [linstorReport({ value: view })],
      disks: {},
      ...more,
    };
  }

  request(more: Partial<PreflightRequest> = {}): PreflightRequest {
    const linstorController = { namespace: 'piraeus', selector: 'app=linstor' };
    return { changes: this.changes, prepare: [], settings: DEFAULT_SETTINGS, linstorController, ...more };
  }

  /** The names in each batch, and the reason if there is only one. */
  batches(limit: number, snapshot = this.snapshot(), apart: string[] = []): { names: string[]; alone?: string }[] {
    const found = formBatches(snapshot, this.request(), limit, apart);
    return found.map(({ indexes, alone }) => {
      const names = indexes.map((index) => this.changes[index]?.name ?? '');
      return { names, ...(alone !== undefined && { alone }) };
    });
  }

  names(limit: number): string[] {
    return this.batches(limit).map((batch) => batch.names.join());
  }

  /** Why w1 is replaced alone. */
  why(snapshot = this.snapshot(), apart: string[] = []): string {
    const found = this.batches(2, snapshot, apart).find(({ names }) => names.includes('w1'));
    return found?.alone ?? `with ${found?.names.join() ?? ''}`;
  }
}

/** Only w1 and w2 are replaced. */
function twoOf(workers: number): Cluster {
  const cluster = new Cluster(workers);
  cluster.changes.splice(5);
  return cluster;
}

function schedulable(name: string): Node {
  const taints = name.startsWith('c') ? [{ key: 'node-role.kubernetes.io/control-plane', effect: 'NoSchedule' }] : [];
  return {
    metadata: { name, labels: { 'kubernetes.io/hostname': name } },
    spec: { taints },
    status: {
      conditions: [{ type: 'Ready', status: 'True' }],
      allocatable: { cpu: '4', memory: '8Gi', pods: '10' },
    },
  };
}

function change(name: string, index: number, host: number): NodeChange {
  return {
    ...NO_DETAILS,
    name,
    role: name.startsWith('c') ? 'controlplane' : 'worker',
    vmId: 8000 + index,
    action: 'replace',
    release: RELEASE,
    wanted: {
      template: { vmId: 9000 + host, name: `talos-${host}`, host: `pve${host}` },
      hardware: { cores: 4, memory: 16384, disks: [], bridges: [] },
      ...{ pci: [], usb: [], directories: [], mtus: [] },
    },
  };
}

describe('workers that can be replaced at the same time', () => {
  let cluster: Cluster;

  beforeEach(() => {
    cluster = new Cluster(5);
  });

  it('are grouped up to the limit, after the control planes', () => {
    assert.deepEqual(cluster.names(2), ['c1', 'c2', 'c3', 'w1,w2', 'w3,w4', 'w5']);
    assert.match(cluster.batches(2)[0]?.alone ?? '', /control planes/);
    assert.equal(cluster.batches(2).at(-1)?.alone, 'no other worker is left');
    assert.deepEqual(cluster.names(3), ['c1', 'c2', 'c3', 'w1,w2,w3', 'w4,w5']);
  });

  it('do not have replicas of the same resource, except for tie breakers', () => {
    cluster.replica('pvc-1', 'w1');
    cluster.replica('PVC-1', 'w2');
    cluster.replica('pvc-1', 'w3', 1, ['DISKLESS', 'DRBD_DISKLESS', 'TIE_BREAKER']);
    assert.deepEqual(cluster.names(2), ['c1', 'c2', 'c3', 'w1,w3', 'w2,w4', 'w5']);
    const two = new Cluster(2);
    two.replica('pvc-1', 'w1');
    two.replica('pvc-1', 'w2');
    assert.match(two.why(), /not with w2: w1 and w2 both hold a replica of pvc-1/);
  });

  it('do not share a snapshot', () => {
    const two = twoOf(3);
    two.snapshots = [{ name: 'daily', resource_name: 'pvc-1', snapshots: [{ node_name: 'w1' }, { node_name: 'w2' }] }];
    assert.match(two.why(), /not with w2: .*snapshot pvc-1\/daily/);
  });

  it('need enough space for all of their replicas on other nodes', () => {
    const two = twoOf(3);
    two.replica('pvc-1', 'w1', 60);
    two.replica('pvc-2', 'w2', 60);
    for (const name of ['w1', 'w2', 'w3']) two.free.set(name, 100 * KIB_PER_GIB);
    assert.match(two.why(), /not with w2: not enough space .*: pvc-/);
  });

  it('have no volumes that LINSTOR does not move, and LINSTOR must answer', () => {
    cluster.resources.push({ ...diskful('local', 'w1', 1, 'UpToDate'), volumes: [] });
    assert.match(cluster.why(), /volumes that LINSTOR does not move: local/);
    const silent = { storageApis: [linstorReport({ trouble: 'connection refused' })] };
    assert.match(new Cluster(2).why(new Cluster(2).snapshot(silent)), /LINSTOR does not answer \(connection refused\)/);
  });

  it('do not exist if the LINSTOR guard is disabled, because the replicas are not known', () => {
    const snapshot = cluster.snapshot();
    snapshot.storageApis = [];
    assert.match(cluster.why(snapshot), /the LINSTOR guard is disabled/);
  });

  it('must not violate a PodDisruptionBudget together', () => {
    cluster.pod('web', 'w1');
    cluster.pod('web', 'w2');
    cluster.budget('web', 1);
    assert.equal(cluster.why(), 'with w1,w3');
    const two = twoOf(3);
    two.pod('web', 'w1');
    two.pod('web', 'w2');
    two.budget('web', 1);
    assert.match(two.why(), /not with w2: PodDisruptionBudget default\/web allows 1 disruption, but covers 2/);
    two.budgets.pop();
    two.budget('web', 2);
    assert.equal(two.why(), 'with w1,w2');
  });

  it('do not have pods of the same workload without a PodDisruptionBudget', () => {
    const two = twoOf(3);
    two.pod('api', 'w1');
    two.pod('api', 'w2');
    assert.match(two.why(), /ReplicaSet default\/api, .* no PodDisruptionBudget/);
  });

  it('need enough room for all of their pods on other nodes', () => {
    const two = twoOf(3);
    const big = { containers: [{ name: 'a', resources: { requests: { cpu: '3' } } }] };
    two.pod('one', 'w1', big);
    two.pod('other', 'w2', big);
    assert.match(two.why(), /not enough room .*: default\/other-1/);
  });

  it('have no pods that cannot run on other nodes, or that tolerate the cordon', () => {
    cluster.pod('pinned', 'w1', { nodeSelector: { 'kubernetes.io/hostname': 'w1' } });
    assert.match(cluster.why(), /default\/pinned-0 cannot run on another node/);
    const other = new Cluster(3);
    other.pod('stubborn', 'w1', { tolerations: [{ operator: 'Exists' }] });
    assert.match(other.why(), /default\/stubborn-0 may return/);
  });

  it('do not both run Ceph OSDs or monitors', () => {
    const two = twoOf(4);
    two.pod('rook-ceph-osd', 'w1');
    two.pod('rook-ceph-osd', 'w2');
    two.budget('rook-ceph-osd', 2);
    assert.match(two.why(), /w1, w2 all run Ceph OSDs or monitors/);
  });

  it('may use the same template, because Proxmox can clone it in parallel', () => {
    assert.equal(new Cluster(2, 1).why(), 'with w1,w2');
  });

  it('must be plain replacements of nodes in service, without the node of the run itself', () => {
    for (const action of ['finish', 'add', 'remove', 'kubernetes'] as const) {
      const other = new Cluster(2);
      Object.assign(other.changes[3] ?? {}, { action });
      assert.match(other.why(), new RegExp(`w1 is '${action}'`));
    }
    const status = { conditions: [{ type: 'Ready', status: 'False' }] };
    const nodes = cluster.nodes.map((node) => (node.metadata.name === 'w1' ? { ...node, status } : node));
    assert.match(cluster.why(cluster.snapshot({}, { nodes })), /w1 is not Ready/);
    assert.match(cluster.why(cluster.snapshot(), ['w1']), /prox-ops itself runs on it/);
    assert.match(cluster.why(cluster.snapshot({ kubernetes: { trouble: 'no route' } })), /Kubernetes API .*no route/);
  });

  it('do not hold all copies of a volume together, in any storage', () => {
    const place = 'device' as const;
    const copy = {
      name: 'data/db-0',
      uid: 'pvc-1',
      machine: 'w1',
      object: 'Longhorn volume pvc-1',
      usedBy: [],
      why: '',
      next: { text: '' },
      place,
    };
    const both = {
      ...storage,
      lastCopies: (_: string, away: readonly string[] = []) => (away.includes('w2') ? [copy] : []),
    };
    const two = new Cluster(2);
    assert.match(two.why(two.snapshot({}, { storage: both })), /every copy of data\/db-0/);
  });

  it('have no data except that of LINSTOR on a data disk: only LINSTOR moves it away from a batch', () => {
    const copy = { volume: 'data/db-0', bytes: 1, place: 'device' as const };
    const system = {
      name: 'local volumes',
      copies: (node: string) => (node === 'w1' ? [copy] : []),
      lastCopies: () => [],
    };
    const two = new Cluster(2);
    const snapshot = two.snapshot({}, { storage: { ...storage, systems: [system] } });
    assert.equal(two.why(snapshot), 'with w1,w2');
    for (const node of two.changes) node.dataDisk = { custody: 'held', change: 'replace' };
    assert.equal(two.why(snapshot), 'it has data that stays on its data disk: local volumes');
  });

  it('are also found for only the next batch', () => {
    const request = cluster.request({ changes: cluster.changes.slice(3) });
    assert.deepEqual(nextBatch(cluster.snapshot(), request, 2), { indexes: [0, 1] });
  });

  it('meet these rules in random clusters: each node once, in order, within the limit, and nothing shared', async () => {
    const clusters = fc.record({
      workers: fc.integer({ min: 0, max: 9 }),
      hosts: fc.integer({ min: 1, max: 9 }),
      replicas: fc.array(fc.tuple(fc.nat(7), fc.nat(8)), { maxLength: 30 }),
      pods: fc.array(fc.tuple(fc.constantFrom('web', 'api', 'db'), fc.nat(8)), { maxLength: 20 }),
      allowed: fc.nat(3),
      limit: fc.integer({ min: 1, max: 4 }),
    });
    await fc.assert(
      fc.property(clusters, ({ workers, hosts, replicas, pods, allowed, limit }) => {
        const random = new Cluster(workers, hosts);
        const placed = new Set<string>();
        for (const [resource, node] of replicas) {
          if (node >= workers || placed.has(`${resource} ${node}`)) continue;
          placed.add(`${resource} ${node}`);
          random.replica(`pvc-${resource}`, `w${node + 1}`);
        }
        for (const [app, node] of pods) if (node < workers) random.pod(app, `w${node + 1}`);
        random.budget('web', allowed);
        const batches = formBatches(random.snapshot(), random.request(), limit);
        assert.deepEqual(batches, formBatches(random.snapshot(), random.request(), limit));
        const places = batches.flatMap(({ indexes }) => indexes);
        assert.deepEqual(sorted(places), [...random.changes.keys()]);
        const firsts = batches.map(({ indexes }) => indexes[0] ?? -1);
        assert.deepEqual(firsts, sorted(firsts));
        for (const { indexes, alone } of batches) assertValid(random, indexes, limit, alone, allowed);
      }),
      { numRuns: 300 },
    );
  });
});

function assertValid(
  cluster: Cluster,
  indexes: number[],
  limit: number,
  alone: string | undefined,
  allowed: number,
): void {
  assert.ok(indexes.length >= 1 && indexes.length <= limit);
  assert.deepEqual(indexes, sorted(indexes));
  assert.equal(alone !== undefined, indexes.length === 1);
  if (indexes.length === 1) return;
  const chosen = indexes.map((index) => cluster.changes[index] as NodeChange);
  assert.ok(chosen.every(({ role }) => role === 'worker'));
  const names = chosen.map(({ name }) => name);
  const held = cluster.resources
    .filter((one) => names.includes(one.node_name) && isDiskful(one))
    .map(({ name }) => name);
  assert.equal(new Set(held).size, held.length);
  const onThem = cluster.pods.filter(({ spec }) => names.includes(spec?.nodeName ?? ''));
  const nodesWith = (app: string) =>
    new Set(onThem.filter(({ metadata }) => metadata.labels?.['app'] === app).map(({ spec }) => spec?.nodeName));
  for (const app of ['api', 'db']) assert.ok(nodesWith(app).size < 2, `${names.join()} share ${app}`);
  const web = onThem.filter(({ metadata }) => metadata.labels?.['app'] === 'web');
  assert.ok(nodesWith('web').size < 2 || web.length <= allowed);
}
