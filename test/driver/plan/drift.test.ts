import assert from 'node:assert/strict';
import { differenceText } from '@prox-ops/operations/runtime/findings/difference';
import { vmDifferences } from '@prox-ops/operations/vmOptions/vmDifferences';
import { schematicText } from '../../../config/nodes/variants';
import { planCluster, targetOf } from '../../../config/plan';
import { SCHEMATIC_TYPE } from '../../../driver/engine/state/state';
import { findManualChanges } from '../../../driver/plan/drift/manualChanges';
import { editsOf } from '../../../driver/plan/drift/edits';
import { readLive } from '../../../driver/plan/drift/readLive';
import type { ObservedNode, Readers, Sides } from '../../../driver/plan/drift/sides';
import { nextVm, vmHardware } from '../../../config/machines/vmHardware';
import { keptProperties, nodeImage } from '../../../config/migrations/adopted';
import { withValueAt } from '../../../config/reading/values';
import { production } from '../../support/stack-files';
import { plannedOptions } from '@prox-ops/operations/vmOptions/vmOptions';
import type { SiteGuest } from '@prox-ops/operations/clients/proxmox/inventory';
import { causesOf } from '@prox-ops/operations/diagnosis/causes';
import { nodesThatAreOff } from '../../../driver/plan/drift/repairOrder';

const config = production();
const wanted = planCluster(config).nodes.find(({ name }) => name === 'k8s-work-1')!;
const ROW = { type: 'qemu', vmid: wanted.vmId, node: wanted.host } as const;

function sides(live: ObservedNode, isOut = false): Sides {
  const release = { ...wanted.release, schematic: 'abc' };
  return {
    wanted,
    recorded: { node: targetOf(wanted), release, taints: [], vm: undefined, configuration: undefined },
    live,
    isOut,
  };
}

function byHand(live: ObservedNode, { isOut = false, others = [{}] } = {}) {
  return findManualChanges({ config, encrypted: [], others, ofImage: undefined, next: undefined }, sides(live, isOut));
}

function edits(live: ObservedNode) {
  const inputs = { schematic: schematicText(config, 'standard') };
  const state = {
    ofNode: () => [],
    resources: () => [{ urn: 'a::b::c::schematic-standard', type: SCHEMATIC_TYPE, id: 'abc', inputs }],
  };
  return editsOf({ config, state }, sides(live), undefined).map(differenceText);
}

describe('how a node differs from the stack file', () => {
  function outages(guest: Partial<SiteGuest> | null, online = true, nodes = [{ metadata: { name: wanted.name } }]) {
    const { name, role, address, vmId, host } = wanted;
    const guests = guest ? [{ vmid: vmId, host, name, running: false, template: false, memory: 0, ...guest }] : [];
    const site = { quorate: true, hosts: [{ name: host, online }], guests, storages: [], mappings: undefined };
    const member = { name, role, address, vm: { vmId, host } };
    const facts = { proxmox: { value: site }, kubernetes: { value: nodes }, nodes: [{ member }] };
    return nodesThatAreOff(causesOf(facts));
  }

  it('says why it is down if its VM is off, deleted, or on a host that is offline', () => {
    const texts = [outages({}), outages(null), outages({}, false)].flatMap((found) =>
      found.map(({ code, message, next }) => `'${code}': ${message} ${next?.text ?? 'nothing to do'}`),
    );
    assert.deepEqual(texts, [
      `'vm-down': k8s-work-1 is down, because its VM ${wanted.vmId} is stopped. To start it: npx prox-ops start`,
      `'vm-down': k8s-work-1 is down, because its VM ${wanted.vmId} does not exist. To create it again (k8s-work-1 has no VM): npx prox-ops roll --replace k8s-work-1`,
      `'vm-down': k8s-work-1 is down, because its host ${wanted.host} is offline. Switch that host on. If it never returns: docs/outages.md, 'A Proxmox host is dead'`,
    ]);
  });

  it('does not ask for a rollout because an adopted VM still owns its data disk', () => {
    const hardware = (volume: string) => {
      const vm = { ...nextVm(config, wanted), ...vmHardware(config, wanted, [volume]), poolId: wanted.pool };
      const all = sides({});
      const state = { ofNode: () => [], resources: () => [] };
      const found = editsOf({ config, state }, { ...all, recorded: { ...all.recorded, vm } }, undefined);
      return found.filter(({ of }) => of === 'hardware').map(differenceText);
    };
    assert.equal(wanted.dataDisks.length, 1);
    assert.deepEqual(hardware(''), []);
  });

  it('keeps a VM adopted if its owner keeps a migration', () => {
    const { name } = wanted;
    const entry = { image: nodeImage(config, config.nodes[name]!), keep: ['description'], keepConfiguration: true };
    const adopted = { ...config, adopted: { nodes: { [name]: entry }, templates: {} } };
    const other = config.proxmox.hosts.find((host) => host.name !== wanted.host)!.name;
    const moved = sides({ row: { ...ROW, node: other } });
    const sources = { config: adopted, encrypted: [], others: [], ofImage: undefined, next: undefined };
    const { edits = [] } = findManualChanges(sources, moved).find(({ action }) => action === 'migrate')!.ways.keep!;
    const kept = edits.reduce((all, { key, value }) => withValueAt(all, key.split('.'), value) as never, adopted);
    assert.equal(kept.nodes[name]?.host, other);
    assert.deepEqual(keptProperties(kept, name), ['description', 'machineConfigurationInput']);
  });

  it('says that only the record lacks a setting which the machine has already', () => {
    const [before, next] = ['1', '2'].map((value) => `machine: { sysctls: { a: "${value}" } }`);
    const textWith = (configuration: string | undefined) => {
      const all = sides({ configuration });
      const state = { ofNode: () => [], resources: () => [] };
      const found = editsOf({ config, state }, { ...all, recorded: { ...all.recorded, configuration: before } }, next);
      return found.filter(({ of }) => of === 'configuration').map(differenceText)[0];
    };
    assert.deepEqual([next, before, undefined].map(textWith), [
      'machine.sysctls.a is not recorded yet',
      'other machine.sysctls.a',
      'other machine.sysctls.a',
    ]);
  });

  it('is down if its Node was deleted, unless its VM explains that', () => {
    const texts = [true, false].flatMap((running) =>
      outages({ running }, true, []).map(({ cause, ways }) => [cause?.because, ways?.undo.command]),
    );
    assert.deepEqual(texts, [
      ['its Node was deleted from Kubernetes', ['prox-ops', 'start']],
      [`its VM ${wanted.vmId} is stopped`, ['prox-ops', 'start']],
    ]);
  });

  it('runs no other release once its VM is gone, whatever its Node still shows', async () => {
    const node = { name: wanted.name, ready: false, schedulable: true, talos: 'v1.10.0', kubelet: 'v1.33.0' };
    const readers = { rows: [], site: { quorate: true, hosts: [] } } as unknown as Readers;
    assert.deepEqual(byHand(await readLive(readers, sides({}).recorded, node, 'the node is not Ready')), []);
  });

  it('has no change by hand if nothing answers, or while a run has it out of service', () => {
    assert.deepEqual(byHand({}), []);
    assert.deepEqual(byHand({ talos: 'v1.99.0', row: null }, { isOut: true }), []);
  });

  for (const [slot, part] of [
    ['net1', 'macaddr'],
    ['usb0', 'mapping'],
  ] as const)
    it(`takes a new ${part} of ${slot} for an edit, and a missing ${slot} for a change by hand`, () => {
      const [old, next] = [{ [slot]: { [part]: 'old' } }, { [slot]: { [part]: 'new' } }];
      const causes = (...sides: Parameters<typeof vmDifferences>) =>
        vmDifferences(...sides).map(({ isManualChange, isIntended }) => ({ isManualChange, isIntended }));
      assert.deepEqual(causes(old, next, old), Array(2).fill({ isManualChange: false, isIntended: true }));
      assert.deepEqual(causes({}, old, old), [{ isManualChange: true, isIntended: false }]);
    });

  it('has no device for a block that the provider has added as disabled', () => {
    const disabled = { watchdog: { action: 'none', enabled: false }, audioDevice: { enabled: false } };
    assert.deepEqual(plannedOptions(disabled), plannedOptions({}));
    assert.deepEqual(plannedOptions({ watchdog: { enabled: true } })['watchdog'], { action: 'none' });
  });

  it('only warns of a VM on another host', () => {
    const found = byHand({ row: { ...ROW, node: 'elsewhere', status: 'running' } });
    assert.deepEqual([found.length, found[0]?.severity, found[0]?.code], [1, 'warning', 'vm-moved']);
  });

  it('advises a release for a Talos that all nodes got by hand', () => {
    const { kubernetes } = wanted.release;
    const [drift] = byHand({ talos: 'v1.11.9' }, { others: [{ talos: 'v1.11.9', kubernetes }] });
    assert.deepEqual(drift?.ways?.keep?.command, ['prox-ops', 'release', 'v1.11.9', '--kubernetes', kubernetes]);
  });

  it('has no other image just because it does not answer', () => {
    assert.deepEqual(edits({ image: { trouble: 'connection refused' } }), []);
  });

  it('has another image if it answers, and has no schematic', () => {
    assert.deepEqual(edits({ image: { trouble: 'Talos reports no schematic', hasNone: true } }), [
      'schematic none, wanted abc',
    ]);
  });
});
