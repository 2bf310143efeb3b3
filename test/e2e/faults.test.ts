import assert from 'node:assert/strict';
import { FAULTS, type FaultName } from '../../lab/world/faults';
import type { Phase } from '../../driver/run/phases';
import { cordoned, generations, nodesOf, planMove, waitForOutput, talosVersions } from '../support/engine-cluster';
import { testNetwork } from '../support/network';
import { RolloutCluster } from '../support/rollout-cluster';
import { assertInvariants } from '../support/invariants';

/** Short, but long enough for a busy machine. */
const SHORT_TIMEOUTS = {
  drainTimeout: 15,
  drainAttempts: 1,
  nodeReadyTimeout: 60,
  etcdTimeout: 30,
  healthTimeout: 30,
  healthTries: 1,
  healthCheckTimeout: 15,
  maxRemediations: 1,
  // These tests run the roll again; test/e2e/rollback.test.ts tests rollbacks.
  rollback: 'manual',
};
const STORAGE = { evacuationTimeout: 20, settleTimeout: 20 };

const BASE = 118;
const NODE = 'k8s-work-2';
const OTHER = 'k8s-work-1';
const CONTROL_PLANE = 'k8s-ctrl-2';

interface Case {
  fault: FaultName;
  /** Use a node that has these. A node that was just replaced has only DaemonSet pods and no replicas. */
  with?: 'pods' | 'replicas';
  /** The node to replace; default: NODE. */
  node?: string;
  /** The node with the fault; default: the node to replace. */
  subject?: string;
  /** The node moves to another host, so its replicas are moved away first. Default: they stay on its data disk. */
  moves?: true;
  /** The fault begins with this phase, after the preflight. */
  at: Phase;
  /** How often the fault occurs; default: always. */
  count?: number;
  /** Exit code of the first run. */
  code: number;
  says: RegExp;
}

const CASES: Case[] = [
  // First, because control planes get a release before workers (I2).
  {
    fault: 'snapshot-truncated',
    node: CONTROL_PLANE,
    at: 'drain',
    code: 3,
    says: /a complete etcd snapshot|an etcd snapshot/,
  },
  { fault: 'clone-lock', subject: NODE, at: 'drain', count: 1, code: 4, says: /can't lock file/ },
  { fault: 'clone-task-fails', subject: NODE, at: 'drain', count: 1, code: 4, says: /clone/ },
  {
    fault: 'boot-stalls',
    subject: NODE,
    at: 'drain',
    count: 1,
    code: 0,
    says: /stalled .*reboot 1 of 1 through Talos/,
  },
  {
    fault: 'pdb-never-allows',
    with: 'pods',
    at: 'preflight',
    code: 3,
    says: /the node to be drained within 1 attempts of 15 s/,
  },
  // The node itself is back in service, but faulty storage stops the rollout.
  {
    fault: 'resource-faulty',
    subject: OTHER,
    moves: true,
    at: 'drain',
    code: 4,
    says: /evacuate stopped.*no faulty resources/,
  },
  {
    fault: 'resource-faulty',
    subject: OTHER,
    at: 'drain',
    code: 4,
    says: /every volume to be available without this node\. Found: no progress for 20 s/,
  },
  // Storage must settle after the node is back.
  {
    fault: 'resource-faulty',
    subject: OTHER,
    at: 'restore',
    code: 4,
    says: /all health checks to pass within 30 s[^]*StandAlone to/,
  },
  { fault: 'satellite-never-back', subject: NODE, at: 'create VM', code: 4, says: /satellite/ },
  {
    fault: 'sync-stuck',
    with: 'replicas',
    moves: true,
    at: 'drain',
    code: 4,
    says: /no replica left on the node within 20 s/,
  },
  { fault: 'proxmox-timeout', at: 'drain', code: 3, says: /an answer from Proxmox/ },
  // The node is rebooted up to the configured number of times.
  {
    fault: 'never-ready',
    subject: NODE,
    at: 'create VM',
    code: 4,
    says: /reboot 1 of 1 through Talos[^]*Ready within 60 s[^]*after 1 reboots/,
  },
];

/** Faults of the lab that no other file of this folder covers. */
describe('a fault in the middle of a replacement ends the run as expected, and a second run finishes it', () => {
  let cluster: RolloutCluster;

  before(async () => {
    cluster = await RolloutCluster.start(BASE, SHORT_TIMEOUTS, STORAGE);
  });

  after(async () => {
    await cluster?.engine.close();
  });

  for (const { fault, with: holding, node: own, subject, moves, at, count, code, says } of CASES) {
    it(`${fault} at ${at}${moves ? ' of a node that moves' : ''}: exit ${code}`, async () => {
      const { faults } = cluster.engine.lab;
      const node = own ?? (await subjectOf(holding));
      if (moves) planMove(cluster.engine, node);
      const first = await cluster.disturbAt(
        node,
        at,
        () => {
          faults.set(fault, FAULTS[fault].scope === 'none' ? undefined : (subject ?? node), count);
        },
        () => {
          faults.clear();
        },
      );
      assert.equal(first.code, code, first.output);
      assert.match(first.output, says);
    });
  }

  async function subjectOf(holding: Case['with']): Promise<string> {
    if (holding === undefined) return NODE;
    const [node] = holding === 'pods' ? await nodesOf(cluster.engine, 'shop', 'web') : await nodesWithReplicas();
    return node ?? assert.fail(`no node with ${holding}`);
  }

  async function nodesWithReplicas(): Promise<string[]> {
    const response = await fetch(`${testNetwork(BASE).linstorUrl}/v1/view/resources`);
    const resources = (await response.json()) as { node_name: string; flags?: string[] }[];
    return resources.filter(({ flags = [] }) => flags.length === 0).map(({ node_name }) => node_name);
  }

  /** Replaces a node on which one pod of this workload stays Terminating. */
  async function withStuckPod(workload: string): ReturnType<RolloutCluster['disturbAt']> {
    const { faults } = cluster.engine.lab;
    const [node = assert.fail(`no pod of ${workload}`)] = await nodesOf(cluster.engine, 'shop', workload);
    const first = await cluster.disturbAt(
      node,
      'preflight',
      () => faults.set('pod-never-terminates', `${node}/${workload}`),
      () => void faults.clear(),
    );
    assert.match(first.output, new RegExp(String.raw`Found: 1 pods? left: shop/${workload}-\S+ \(terminating\)`));
    return first;
  }

  it('pod-never-terminates: exits with 3 if the successor of the pod runs', async () => {
    const { code, output } = await withStuckPod('web');
    assert.equal(code, 3, output);
  });

  it('pod-never-terminates: exits with 4 if the anti-affinity of the pod keeps its successor from starting', async () => {
    const { code, output } = await withStuckPod('api');
    assert.equal(code, 4, output);
    assert.match(output, /abort failed: .*workloads: \w+ shop\/api has 2 of 3 pods Ready/);
  });

  it('stays-in-maintenance: exits with 4 without a reboot, and a rollback restores the node', async () => {
    const { engine } = cluster;
    const target = await cluster.releaseFor(NODE);
    const first = await rollWithFault('stays-in-maintenance');
    assert.match(first, /Talos in maintenance mode[^]*The console of its VM[^]*prox-ops rollback/);
    assert.doesNotMatch(first, /reboot 1 of/);
    const back = await engine.proxOps('rollback', NODE, '--yes');
    assert.equal(back.code, 0, back.output);
    await engine.proxOps('rollback', NODE, '--clear');
    const again = await engine.proxOps('roll', '--yes', '--nodes', NODE);
    assert.equal(again.code, 0, again.output);
    assert.equal(talosVersions(engine)[NODE], target);
    await assertInvariants(engine);
  });

  it('never-ready: a node that failed with one release is finished with another one', async () => {
    const { engine } = cluster;
    await cluster.releaseFor(NODE);
    await rollWithFault('never-ready');
    const other = await cluster.releaseFor(NODE);
    const again = await engine.proxOps('roll', '--yes', '--nodes', NODE);
    assert.equal(again.code, 0, again.output);
    assert.equal(talosVersions(engine)[NODE], other);
    await assertInvariants(engine);
  });

  /** Rolls the node with a fault, which leaves it out of service, then clears the fault. @returns the output */
  async function rollWithFault(fault: FaultName): Promise<string> {
    const { engine } = cluster;
    engine.lab.faults.set(fault, NODE);
    const { code, output } = await engine.proxOps('roll', '--yes', '--nodes', NODE);
    engine.lab.faults.clear();
    assert.equal(code, 4, output);
    return output;
  }

  it('resource-faulty before the start: exits with 2 and changes nothing', async () => {
    const { engine } = cluster;
    await cluster.releaseFor(NODE);
    const before = generations(engine);
    // Earlier tests have moved data to other nodes.
    engine.lab.faults.set('resource-faulty', await subjectOf('replicas'));
    const roll = await engine.proxOps('roll', '--yes', '--json', '--nodes', NODE);
    engine.lab.faults.clear();
    assert.equal(roll.code, 2, roll.output);
    assert.match(roll.output, /faulty/);
    assert.doesNotMatch(roll.output, /"phase\.started"|"prepare\.started"/);
    assert.deepEqual(generations(engine), before);
    assert.equal(await cordoned(engine, NODE), false);
    await assertInvariants(engine);
  });

  it('satellite-never-back: does not start the next node, and a second run replaces both', async () => {
    const { engine } = cluster;
    const [first, next] = cluster.workersOnSameRelease();
    const target = await cluster.releaseFor(first, next);
    const before = generations(engine);
    const driver = engine.begin('roll', '--yes', '--json', '--nodes', first, next);
    const finished = engine.finished(driver);
    await waitForOutput(driver, new RegExp(`"phase\\.started","node":"${first}","phase":"create VM"`));
    engine.lab.faults.set('satellite-never-back', first);
    const { code, output } = await finished;
    assert.equal(code, 4, output);
    assert.doesNotMatch(output, new RegExp(`"node\\.started","node":"${next}"`));
    assert.equal(generations(engine)[next], before[next]);
    assert.equal(await cordoned(engine, next), false);
    engine.lab.faults.clear();
    const again = await engine.proxOps('roll', '--yes', '--nodes', first, next);
    assert.equal(again.code, 0, again.output);
    for (const node of [first, next]) assert.equal(talosVersions(engine)[node], target);
    await assertInvariants(engine);
  });

  it('host-offline: exits with 3, because the VM on that host cannot be checked', async () => {
    const host = cluster.engine.lab.status().vms.find(({ name }) => name === NODE)?.host;
    const { faults } = cluster.engine.lab;
    const first = await cluster.disturbAt(
      NODE,
      'drain',
      () => {
        faults.set('host-offline', host);
      },
      () => {
        faults.clear();
      },
    );
    assert.equal(first.code, 3, first.output);
  });

  // Must be the last test: the node does not come back.
  it('vm-id-reused: does not touch the foreign VM with the id of a node', async () => {
    const { engine } = cluster;
    // With replicas the evacuation takes long enough to reuse the id meanwhile.
    const node = await subjectOf('replicas');
    await cluster.releaseFor(node);
    planMove(engine, node);
    const driver = engine.begin('roll', '--yes', '--json', '--nodes', node, '--strategy', 'replace');
    const finished = engine.finished(driver);
    await waitForOutput(driver, new RegExp(`"phase\\.started","node":"${node}","phase":"evacuate"`));
    const { vmid } = engine.lab.status().vms.find(({ name }) => name === node) ?? assert.fail();
    engine.lab.faults.set('vm-id-reused', node);
    const { code, output } = await finished;
    assert.ok(code === 3 || code === 4, output);
    // If all replicas have moved, the last check names the foreign VM. If not, the evacuation times out.
    assert.match(output, /accounting-db-|no replica left on the node within 20 s/);
    const again = await engine.proxOps('roll', '--yes', '--nodes', node);
    assert.notEqual(again.code, 0, again.output);
    const stranger = engine.lab.status().vms.find((vm) => vm.vmid === vmid);
    assert.deepEqual([stranger?.name, stranger?.running], [`accounting-db-${vmid}`, true], again.output);
    assert.ok(!(node in generations(engine)));
    const others = ['k8s-work-1', 'k8s-work-2', 'k8s-work-3'].filter((name) => name !== node);
    for (const other of others) assert.equal(await cordoned(engine, other), false);
    await assertInvariants(engine);
  });
});
