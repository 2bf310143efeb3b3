import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import type { CommandError } from '../../../driver/run/exit';
import { ownNodeLast } from '../../../config/planner/order';
import { ownNode, refuseOwnNode } from '../../../driver/rollout/guards/ownNode';
import { OWN_NODE } from '../../../driver/run/choices';
import type { PlannedNode } from '../../../driver/plan/rollPlan';
import { PLAIN } from '../../support/planner';

function node(name: string, role: PlannedNode['role'], action: PlannedNode['action'] = 'replace'): PlannedNode {
  const what = { name, role, vmId: 1, from: 'v1.11.3', to: 'v1.12.4', action };
  return { ...what, ...PLAIN, differences: [], urns: [], known: true };
}

const NODES = [node('c1', 'controlplane'), node('c2', 'controlplane'), node('w1', 'worker'), node('w2', 'worker')];
const names = (nodes: PlannedNode[]) => nodes.map(({ name }) => name);

describe('driver/rollout/guards/ownNode: the order of a rollout', () => {
  it('puts the own node last of its role, so that all others are finished when the driver has to leave', () => {
    assert.deepEqual(names(ownNodeLast(NODES, 'w1')), ['c1', 'c2', 'w2', 'w1']);
    assert.deepEqual(names(ownNodeLast(NODES, 'c1')), ['c2', 'c1', 'w1', 'w2']);
    assert.deepEqual(names(ownNodeLast(NODES, 'w2')), names(NODES));
  });

  it('does not move the only node of a role', () => {
    assert.deepEqual(names(ownNodeLast(NODES.slice(1), 'c2')), ['c2', 'w1', 'w2']);
    assert.deepEqual(names(ownNodeLast(NODES.slice(2, 3), 'w1')), ['w1']);
  });

  it('keeps the order when the own node is not in the plan', () => {
    for (const own of [undefined, 'elsewhere']) assert.deepEqual(ownNodeLast(NODES, own), NODES);
  });

  it('does not move a node that only gets another Kubernetes, which evicts no pods', () => {
    const nodes = [node('c1', 'controlplane'), node('w1', 'worker', 'kubernetes'), node('w2', 'worker')];
    assert.deepEqual(ownNodeLast(nodes, 'w1'), nodes);
  });

  it('keeps control planes first and all other nodes in order, for any own node', async () => {
    const plans = fc.record({ controlPlanes: fc.nat(4), workers: fc.nat(6), own: fc.nat(12) });
    await fc.assert(
      fc.property(plans, ({ controlPlanes, workers, own }) => {
        const made = (count: number, role: PlannedNode['role']) =>
          Array.from({ length: count }, (_, index) => node(`${role}-${index}`, role));
        const nodes = [...made(controlPlanes, 'controlplane'), ...made(workers, 'worker')];
        const name = nodes[own]?.name;
        const moved = ownNodeLast(nodes, name);
        const roles = moved.map(({ role }) => role);
        assert.deepEqual(roles, [...roles].sort());
        const others = (list: PlannedNode[]) => names(list).filter((other) => other !== name);
        assert.deepEqual(others(moved), others(nodes));
        assert.equal(moved.length, nodes.length);
      }),
    );
  });
});

describe('driver/rollout/guards/ownNode', () => {
  it('comes from the downward API, and is undefined outside the cluster', () => {
    assert.deepEqual(
      [{ [OWN_NODE]: 'w1' }, { [OWN_NODE]: '' }, {}].map((environment) => ownNode(environment)),
      ['w1', undefined, undefined],
    );
  });

  it('is refused by commands that change only that node, with the command to run elsewhere', () => {
    const before = process.env[OWN_NODE];
    process.env[OWN_NODE] = 'w1';
    try {
      refuseOwnNode('w2', 'reboot');
      assert.throws(
        () => refuseOwnNode('w1', 'reboot'),
        (error: CommandError) => error.exitCode === 2 && error.message.endsWith('prox-ops reboot w1'),
      );
    } finally {
      if (before === undefined) delete process.env[OWN_NODE];
      else process.env[OWN_NODE] = before;
    }
  });
});
