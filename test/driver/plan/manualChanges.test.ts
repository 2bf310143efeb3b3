import assert from 'node:assert/strict';
import { riskyChanges } from '@prox-ops/operations/methods/settings/differences';
import { plannedOptions } from '@prox-ops/operations/vmOptions/vmOptions';
import { nextVm } from '../../../config/machines/vmHardware';
import { planCluster, targetOf } from '../../../config/plan';
import { type Difference, methodOf } from '../../../config/planner/differences';
import { appliedVm, changedProperties, lostInRefresh } from '../../../driver/engine/vms/appliedVm';
import type { ResourceChange } from '../../../driver/engine/pulumi/changes';
import { againstApplied } from '../../../driver/engine/vms/manualChanges';
import { CONFIGURATION_TYPE, NODE_READY_TYPE, VM_TYPE } from '../../../driver/engine/state/state';
import { findManualChanges, isUnmanaged } from '../../../driver/plan/drift/manualChanges';
import { followMachine } from '../../../driver/plan/drift/followMachines';
import { findingsOfPlan } from '../../../driver/plan/drift/inTheWay';
import { type ObservedNode, recordedOf, type Sides } from '../../../driver/plan/drift/sides';
import { plannedNode } from '../../../driver/plan/rollPlan';
import { production } from '../../support/stack-files';

const NODE = 'k8s-work-1';
const config = production();
const wanted = planCluster(config).nodes.find(({ name }) => name === NODE)!;
const VM = { ...nextVm(config, wanted), nodeName: wanted.host, description: 'Talos v1.13.0, schematic abc' };
const SMALL = { ...VM, memory: { dedicated: 2048 } };
const SAME: ResourceChange = { urn: 'vm', type: VM_TYPE, name: 'vm', node: NODE, ops: ['same'], before: VM, after: VM };
const APPLIED = 'machine:\n  type: worker\n';
const SOURCES = { config, encrypted: [], others: [], ofImage: undefined, next: APPLIED };

function sidesOf(live: ObservedNode): Sides {
  const release = { ...wanted.release, schematic: 'abc' };
  const recorded = { node: targetOf(wanted), release, taints: [], vm: VM, configuration: APPLIED };
  return { wanted, recorded, live, isOut: false };
}

function byHand(live: ObservedNode) {
  return findManualChanges(SOURCES, sidesOf(live));
}

describe('a change by hand', () => {
  describe('that is kept', () => {
    function methods(live: ObservedNode, next = APPLIED): string[] {
      const differences = riskyChanges(APPLIED, next).map((one): Difference => ({ kind: 'setting', ...one }));
      const node = { ...plannedNode(NODE, [SAME]), action: 'apply' as const, differences };
      return followMachine(node, { sides: sidesOf(live), undone: [], resources: [SAME], next }).differences.map(
        methodOf,
      );
    }

    it('gets a restart while it is pending, although the state has it', () => {
      assert.deepEqual(methods({ options: plannedOptions(VM), running: plannedOptions(SMALL) }), ['restart']);
      assert.deepEqual(methods({ options: plannedOptions(VM), running: plannedOptions(VM) }), []);
    });

    it('gets a reboot, unless the machine has booted since', () => {
      const next = `${APPLIED}cluster:\n  etcd:\n    extraArgs: { a: b }\n`;
      assert.deepEqual(methods({ talos: 'v1.14.0', configuration: next, stored: next }, next), ['reboot']);
      assert.deepEqual(methods({ talos: 'v1.14.0', configuration: next }, next), []);
    });
  });

  describe('that is undecided', () => {
    function planned(live: ObservedNode, paths?: string[]) {
      const machines = {
        sides: new Map([[NODE, sidesOf(live)]]),
        manualChanges: byHand(live),
        unread: live.options ? [] : [NODE],
      };
      const updated: ResourceChange[] = paths ? [{ ...SAME, ops: ['update'], paths }] : [];
      return findingsOfPlan(config, machines, [], updated);
    }

    function findings(live: ObservedNode, paths?: string[]): string[] {
      return planned(live, paths).map(({ severity, code }) => `${severity} ${code}`);
    }

    it('is found while it is only staged', () => {
      const found = byHand({ configuration: APPLIED, stored: `${APPLIED}  sysctls: { vm.swappiness: '5' }\n` });
      assert.deepEqual(
        found.map(({ object }) => object),
        ['machine.sysctls.vm.swappiness'],
      );
    });

    it('blocks an edit of the same property of the VM, and no other one', () => {
      const live = { options: plannedOptions({ ...VM, tags: [...wanted.tags, 'mine'] }) };
      assert.deepEqual(findings(live, ['tags[2]']), ['blocker changed-by-hand']);
      assert.deepEqual(findings(live, ['onBoot']), ['warning changed-by-hand']);
    });

    it('is planned with the reboot that undoes it, if the node gets a configuration', () => {
      const next = `${APPLIED}  features: { stableHostname: true }\n`;
      const methods = (resources: ResourceChange[]) => {
        const machine = { sides: sidesOf({ configuration: APPLIED }), undone: [], resources, next };
        return followMachine({ ...plannedNode(NODE, [SAME]), action: 'apply' }, machine).differences.map(methodOf);
      };
      const configured: ResourceChange = { urn: 'c', type: CONFIGURATION_TYPE, name: 'c', node: NODE, ops: ['update'] };
      assert.deepEqual([methods([SAME]), methods([SAME, configured])], [[], ['reboot']]);
    });

    it('is not reported if the stack file lists it as unmanaged, unless an update would undo it', () => {
      const live = { options: { ...plannedOptions(VM), usb0: { host: '1a86:55d4' } } };
      const listed = { ...config, nodes: { [NODE]: { ...config.nodes[NODE]!, unmanaged: ['usb0'] } } };
      const unmanaged = byHand(live).filter((one) => isUnmanaged(listed, one));
      const severities = (paths: string[]) => {
        const machines = { sides: new Map([[NODE, sidesOf(live)]]), manualChanges: [], unmanaged, unread: [] };
        return findingsOfPlan(listed, machines, [], [{ ...SAME, ops: ['update'], paths }]).map((one) => one.severity);
      };
      assert.deepEqual([unmanaged.length, severities(['onBoot']), severities(['usbs[0]'])], [1, [], ['blocker']]);
    });

    it('is not ruled out by a read that has failed', () => {
      const live = { isReady: true, vmTrouble: 'timeout' };
      assert.deepEqual(findings(live, ['memory']), ['blocker check-unanswered']);
      assert.deepEqual(findings(live), ['warning check-unanswered']);
    });

    it('needs a waiver for that read only if the run changes its node', () => {
      const live = { isReady: true, vmTrouble: 'timeout' };
      assert.match(JSON.stringify(planned(live, ['memory'])), /acceptMissing/);
      assert.doesNotMatch(JSON.stringify(planned(live)), /acceptMissing/);
    });
  });

  describe('that a refresh has read', () => {
    const stateOf = (inputs: Record<string, unknown>, hardware?: object, isUpdated = false) => ({
      dataVolumes: () => ({}),
      ofNode: () => [
        {
          urn: 'vm',
          type: VM_TYPE,
          inputs,
          outputs: inputs,
          propertyDependencies: { description: ['schematic'], ...(isUpdated && { name: [] }) },
        },
        { urn: 'gate', type: NODE_READY_TYPE, inputs: { node: targetOf(wanted), hardware } },
      ],
    });

    it('does not count as applied', () => {
      const read = { ...SMALL, nodeName: 'elsewhere', description: `My notes\n${VM.description}` };
      assert.deepEqual(appliedVm(stateOf({ ...read, __defaults: ['acpi'] }, VM), NODE), {
        ...VM,
        __defaults: ['acpi'],
      });
    });

    it('is found although the plugin keeps the empty lists of its defaults', () => {
      const read = { ...SMALL, __defaults: [], memory: { ...SMALL.memory, __defaults: [] } };
      assert.deepEqual(lostInRefresh(stateOf(read, VM), NODE), { memory: { dedicated: wanted.hardware.memory } });
    });

    it('is found in arguments that no stack file has, and after an empty slot', () => {
      const read = { memory: { hugepages: '2' }, networkDevices: [{}, null, { bridge: 'vmbr1' }] };
      assert.deepEqual(changedProperties(read, { memory: {}, networkDevices: [{}] }), ['memory', 'networkDevices']);
    });

    it('is not looked for after an update, or in the state of an earlier release', () => {
      assert.deepEqual(lostInRefresh(stateOf(SMALL, VM, true), NODE), {});
      assert.deepEqual(lostInRefresh(stateOf(SMALL), NODE), {});
    });

    it('may be the cause of another size in the state of an earlier release', () => {
      const found = (isUpdated: boolean): string[] => {
        const sides = sidesOf({ options: plannedOptions(SMALL) });
        const recorded = {
          ...recordedOf(stateOf(SMALL, undefined, isUpdated), NODE)!,
          release: sides.recorded.release,
        };
        return findManualChanges(SOURCES, { ...sides, recorded }).map(({ difference }) => difference.setting);
      };
      assert.deepEqual([found(false), found(true)], [['memory'], []]);
    });

    it('is an edit once it is kept, although the provider reports nothing', () => {
      const { ops, paths, before } = againstApplied(config, stateOf(VM, SMALL), SAME);
      assert.deepEqual([ops, paths, before], [['update'], ['memory'], SMALL]);
    });
  });
});

describe('a new release of the provider with further defaults', () => {
  function planned(more: object, live: object) {
    const after = { ...VM, ...more };
    const paths = Object.keys(more).filter((key) => key !== '__defaults');
    const resources: ResourceChange[] = [{ ...SAME, ops: ['replace'], after, paths }];
    const sides = sidesOf({ options: plannedOptions({ ...VM, ...live }) });
    const node = followMachine(plannedNode(NODE, resources), { sides, undone: [], resources, next: undefined });
    return [node.action, Object.keys(node.unrecorded.vm ?? {})];
  }
  const cpu = { ...(VM as { cpu?: object }).cpu, limit: 0, __defaults: ['limit'] };
  const agent = { ...(VM as { agent?: object }).agent, freeze: true, __defaults: ['freeze'] };

  it('only records the values that a VM has already', () => {
    const added = { acpi: true, agent, cpu, __defaults: ['acpi'] };
    assert.deepEqual(planned(added, {}), ['apply', ['acpi', 'agent', 'cpu']]);
  });

  it('still changes a VM that lacks such a value, or whose stack file has asked for it', () => {
    assert.deepEqual(planned({ acpi: false, __defaults: ['acpi'] }, {}), ['replace', []]);
    assert.deepEqual(planned({ hookScriptFileId: 'a' }, {}), ['replace', []]);
  });
});
