import assert from 'node:assert/strict';
import type { EngineEvent, OpType } from '@pulumi/pulumi/automation';
import { ChangeSet } from '../../../driver/engine/pulumi/changes';
import { EMPTY_PLAN, planFrom, plannedNode } from '../../../driver/plan/rollPlan';
import { needNewVm } from '../../../config/planner/planner';
import { reasonOf } from '../../../config/planner/reasons';
import { whyOf } from '../../../driver/show/reasons';
import { UNKNOWN } from '../../../operations/src/lifecycle/diff';
import { planText } from '../../../driver/show/planView';
import { planKeepsDisk } from '@prox-ops/operations/preflight/rules/storage/plannedFate';

const VM = 'proxmoxve:index/vmLegacy:VmLegacy';
const CLUSTER = 'urn:pulumi:lab::prox-ops::prox-ops:cluster:Cluster';

function component(node: string): string {
  return `${CLUSTER}$prox-ops:node:TalosNode::${node}`;
}

function step(op: OpType, type: string, name: string, parent: string, inputs = {}, before?: object): EngineEvent {
  const urn = `${CLUSTER}$prox-ops:node:TalosNode$${type}::${name}`;
  const state = { urn, type, parent, inputs, id: name, outputs: {} };
  const old = { ...state, inputs: before ?? inputs };
  const metadata = { op, urn, type, old: op === 'create' ? undefined : old, new: op === 'delete' ? undefined : state };
  return { sequence: 0, timestamp: 0, resourcePreEvent: { metadata } } as unknown as EngineEvent;
}

function vm(op: OpType, node: string, role: string, vmId: number, before = 'v1.11.3', after = 'v1.12.4'): EngineEvent {
  const inputs = (talos: string) => ({ vmId, tags: ['prox-ops', role], description: `Talos ${talos}, schematic abc` });
  return step(op, VM, `${node}-vm`, component(node), inputs(after), inputs(before));
}

function leaseStep(op: OpType, node: string): EngineEvent {
  return step(op, 'pulumi-nodejs:dynamic/prox-ops:HealthGate', `${node}-turn`, component(node), {});
}

/** The step that has the release of w1. */
function gate(op: OpType, from: string, to: string): EngineEvent {
  const [before, after] = [from, to].map((kubernetes) => ({ release: { kubernetes } }));
  return step(op, 'pulumi-nodejs:dynamic/prox-ops:NodeReady', 'w1-gate', component('w1'), after, before);
}

const namesOf = (list: { name: string }[]) => list.map(({ name }) => name);

function planOf(...events: EngineEvent[]) {
  const changes = new ChangeSet();
  for (const event of events) changes.add(event);
  return { ...EMPTY_PLAN, ...planFrom(changes) };
}

describe('driver/plan', () => {
  it("changes the user's own resources after the nodes", () => {
    for (const parent of ['urn:pulumi:lab::prox-ops::', `${CLUSTER}$`]) {
      const event = step('update', 'dns:index:Record', 'mine', '');
      event.resourcePreEvent!.metadata.urn = `${parent}dns:index:Record::mine`;
      const { prepare, remaining } = planOf(event);
      assert.deepEqual([prepare, remaining.map(({ name }) => name)], [[], ['mine']]);
    }
  });

  it('shows the releases of Talos and Kubernetes in their own columns', () => {
    const node = planOf(
      vm('replace', 'w1', 'worker', 8004, 'v1.14.8', 'v1.14.8'),
      gate('replace', 'v1.35.4', 'v1.36.3'),
    ).nodes[0]!;
    const inPlace = (['control plane', 'kubelet'] as const).map((part) => ({
      ...node,
      name: 'c1',
      action: 'kubernetes' as const,
      part,
    }));
    const text = planText({ ...EMPTY_PLAN, nodes: [...inPlace, node] });
    assert.match(text, /│ Kubernetes +│ action/);
    for (const action of ['update control plane', 'update kubelet', 'replace'])
      assert.match(text, new RegExp(`v1.35.4 -> v1.36.3 │ ${action}`));
    assert.doesNotMatch(text, /│ v1.14.8/);
  });

  it('does not name the kind of clone as a reason', () => {
    const linked = { vmId: 8004, bios: 'seabios', clone: { vmId: 9000, full: false } };
    const next = { ...linked, bios: 'ovmf', clone: { vmId: 9000, full: true, datastoreId: 'local-lvm' } };
    const event = step('replace', VM, 'w1-vm', component('w1'), next, linked);
    event.resourcePreEvent!.metadata.diffs = ['bios'];
    assert.deepEqual(whyOf(planOf(event).nodes[0]!), ['bios changed']);
  });

  it('puts control planes first', () => {
    const plan = planOf(
      vm('replace', 'w1', 'worker', 8004),
      vm('replace', 'c2', 'controlplane', 8002),
      vm('replace', 'w0', 'worker', 8003),
      vm('replace', 'c1', 'controlplane', 8001),
    );
    assert.deepEqual(namesOf(plan.nodes), ['c1', 'c2', 'w0', 'w1']);
  });

  it('has the old and the new release, and the reason', () => {
    const [node] = planOf(vm('replace', 'w1', 'worker', 8004)).nodes;
    assert.equal(node?.from, 'v1.11.3');
    assert.equal(node?.to, 'v1.12.4');
    assert.deepEqual(whyOf(node), ['Talos v1.11.3 -> v1.12.4']);
  });

  it('does not count on a data disk that only the next VM gets', () => {
    const inputs = (...disks: string[]) => ({ vmId: 8004, disks: disks.map((name) => ({ interface: name })) });
    const target = (keepsDataDisk?: true) => ({ node: { host: 'pve1', ...(keepsDataDisk && { keepsDataDisk }) } });
    const kept = (...before: string[]): boolean => {
      const [now, was] = [inputs('scsi0', 'scsi1'), inputs(...before)];
      const ready = 'pulumi-nodejs:dynamic/prox-ops:NodeReady';
      const { nodes } = planOf(
        step('replace', VM, 'w1-vm', component('w1'), now, was),
        step('replace', ready, 'w1-gate', component('w1'), target(true), target()),
      );
      return planKeepsDisk(nodes[0]!);
    };
    assert.deepEqual([kept('scsi0', 'scsi1'), kept('scsi0'), kept('virtio0', 'virtio1')], [true, false, false]);
  });

  it('names the first patch that needs a reboot', () => {
    const before = { vmId: 8004, tags: ['worker'], description: 'Talos v1.11.3, schematic abc' };
    const after = { ...before, description: `${before.description}, boot configuration 123` };
    const event = step('replace', VM, 'w1-vm', component('w1'), after, before);
    assert.deepEqual(whyOf(planOf(event).nodes[0]!), ['another boot configuration']);
  });

  it('names other differences in the description and in the properties of the VM', () => {
    const inputs = (kubernetes: string, memory: number) => ({
      vmId: 8004,
      tags: ['worker'],
      description: `Talos v1.11.3, schematic abc, Kubernetes ${kubernetes}`,
      memory: { dedicated: memory },
    });
    const event = step('replace', VM, 'w1-vm', component('w1'), inputs('v1.34.2', 2), inputs('v1.34.1', 1));
    Object.assign(event.resourcePreEvent?.metadata ?? {}, {
      detailedDiff: { description: {}, 'memory.dedicated': {} },
    });
    assert.deepEqual(whyOf(planOf(event).nodes[0]!), ['Kubernetes v1.34.1 -> v1.34.2', 'memory changed']);
  });

  it("does not give the provider's own field as a reason for another VM id", () => {
    const event = step('replace', VM, 'w1-vm', component('w1'), { vmId: 8040 }, { vmId: 8004 });
    Object.assign(event.resourcePreEvent?.metadata ?? {}, { detailedDiff: { __meta: {}, vmId: {} } });
    assert.deepEqual(whyOf(planOf(event).nodes[0]!), ['vmId changed']);
  });

  it('targets every resource of a node, unchanged ones too', () => {
    const [node] = planOf(vm('replace', 'w1', 'worker', 8004), leaseStep('same', 'w1')).nodes;
    assert.equal(node?.urns.length, 2);
  });

  it('finishes a node whose replacement was interrupted before its VM was deleted', () => {
    const event = vm('same', 'w1', 'worker', 8004, 'v1.11.3', 'v1.11.3');
    const [node] = planOf(event, leaseStep('replace', 'w1'), leaseStep('create-replacement', 'w1')).nodes;
    assert.equal(node?.action, 'finish');
  });

  it('adds a node that never joined, even when it has a VM', () => {
    for (const op of ['same', 'replace'] as const) {
      const [node] = planOf(vm(op, 'w1', 'worker', 8004, 'v1.11.3', 'v1.11.3'), leaseStep('create', 'w1')).nodes;
      assert.equal(node?.action, 'add');
    }
  });

  it('says that it deletes the half-built VM of such a node, if it does', () => {
    const text = (op: OpType): string => planText(planOf(vm(op, 'w1', 'worker', 8004), leaseStep('create', 'w1')));
    assert.match(text('replace'), /half-built VM is replaced[^]*The VM of w1 will be deleted/);
    assert.doesNotMatch(text('same'), /replaced|deleted/);
  });

  it('finishes a node that has joined, but has no VM in the state after pulumi refresh', () => {
    const [node] = planOf(vm('create', 'w1', 'worker', 8004, 'v1.11.3', 'v1.11.3'), leaseStep('same', 'w1')).nodes;
    assert.equal(node?.action, 'finish');
  });

  it('knows the release when the description is unknown because of a new schematic', () => {
    const inputs = { vmId: 8004, tags: ['worker'], description: 'Talos v1.11.3, schematic abc' };
    const changed = step('replace', VM, 'w1-vm', component('w1'), { ...inputs, description: UNKNOWN }, inputs);
    const gateType = 'pulumi-nodejs:dynamic/prox-ops:NodeReady';
    const wanted = { release: { talos: 'v1.11.3', kubernetes: 'v1.34.1', schematic: UNKNOWN } };
    const [node] = planOf(changed, step('replace', gateType, 'w1-gate', component('w1'), wanted, wanted)).nodes;
    assert.deepEqual([node?.from, node?.to, node?.action], ['v1.11.3', 'v1.11.3', 'replace']);
  });

  it('does not replace a node when only the inputs of a lifecycle step change', () => {
    const plan = planOf(vm('same', 'w1', 'worker', 8004), leaseStep('update', 'w1'));
    assert.deepEqual(plan.nodes, []);
    assert.equal(plan.remaining.length, 1);
  });

  it('deletes an unused template at the end, not before the first replacement', () => {
    const plan = planOf(step('delete', VM, 'template-a-thor', CLUSTER, {}));
    assert.deepEqual(plan.prepare, []);
    assert.equal(plan.remaining.length, 1);
  });

  it('needs no new VM for Talos, memory or a newer Kubernetes', () => {
    const replaced = (paths: string[]) => {
      const event = vm('replace', 'w1', 'worker', 8004);
      Object.assign(event.resourcePreEvent?.metadata ?? {}, { diffs: paths });
      return event;
    };
    const needs = (paths: string[], to = 'v1.34.1') =>
      needNewVm(
        planOf(replaced(paths), leaseStep('delete-replaced', 'w1'), gate('replace', 'v1.34.1', to)).nodes[0]!,
      ).map(reasonOf);
    assert.deepEqual(needs(['description', 'clone.vmId']), []);
    assert.deepEqual(needs(['description', 'memory.dedicated'], 'v1.34.2'), []);
    assert.deepEqual(needs(['description', 'bios']), ['bios changed']);
    assert.deepEqual(needs(['description'], 'v1.35.0'), []);
    assert.deepEqual(needs(['description'], 'v1.33.0'), ['Kubernetes v1.34.1 -> v1.33.0']);
  });

  it('recognizes a change of only Kubernetes, which an adopted machine gets in place', () => {
    const adopted = planOf(
      vm('same', 'w1', 'worker', 8004, 'v1.11.3', 'v1.11.3'),
      gate('update', 'v1.34.1', 'v1.34.2'),
    );
    assert.deepEqual(
      adopted.nodes.map(({ action, kubernetes }) => [action, kubernetes]),
      [['kubernetes', { from: 'v1.34.1', to: 'v1.34.2' }]],
    );
    assert.deepEqual(adopted.remaining, []);
    const own = planOf(vm('replace', 'w1', 'worker', 8004, 'v1.11.3', 'v1.11.3'), gate('update', 'v1.34.1', 'v1.34.2'))
      .nodes[0];
    assert.deepEqual([own?.action, own?.differences.map(({ kind }) => kind)], ['replace', ['kubernetes']]);
    const both = planOf(vm('replace', 'w1', 'worker', 8004), gate('update', 'v1.34.1', 'v1.34.2')).nodes[0];
    assert.deepEqual(
      both?.differences.map(({ kind }) => kind),
      ['talos', 'kubernetes'],
    );
    const stored = planOf(vm('same', 'w1', 'worker', 8004, 'v1.11.3', 'v1.11.3'), gate('update', 'v1.34.1', 'v1.34.1'));
    assert.deepEqual(stored.nodes, []);
  });

  it('does not allow an in-place upgrade once a replacement has begun', () => {
    const [node] = planOf(vm('replace', 'w1', 'worker', 8004), leaseStep('create-replacement', 'w1')).nodes;
    assert.deepEqual(needNewVm(node!), [{ kind: 'begun' }]);
  });

  it('is empty for an unchanged stack', () => {
    const plan = planOf(vm('same', 'w1', 'worker', 8004), leaseStep('same', 'w1'));
    assert.deepEqual([plan.nodes, plan.prepare, plan.remaining], [[], [], []]);
  });

  it('never targets a provider, which would delete nodes that are no longer in the program', () => {
    const shared = (type: string, name: string) => {
      const event = step('update', type, name, '');
      event.resourcePreEvent!.metadata.urn = `${CLUSTER}$prox-ops:template:NodeTemplates$${type}::${name}`;
      return event;
    };
    const plan = planOf(
      shared('pulumi:providers:pulumi-nodejs', 'default'),
      shared('pulumi:providers:proxmoxve', 'proxmox'),
      shared('proxmoxve:download/file:File', 'image'),
    );
    assert.deepEqual([namesOf(plan.prepare), namesOf(plan.remaining)], [['image'], ['proxmox']]);
  });
});

describe('a node that moves to another storage', () => {
  it('has the storage of its current system disk in the plan', () => {
    const on = (datastoreId: string): object => ({ vmId: 111, disks: [{ datastoreId }] });
    const changes = new ChangeSet();
    changes.add(step('replace', VM, 'w1-vm', component('w1'), on('tank'), on('local-lvm')));
    assert.equal(plannedNode('w1', changes.all()).vm.storage, 'local-lvm');
  });
});
