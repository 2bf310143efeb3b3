import assert from 'node:assert/strict';
import { currentUrn, migrateState, STATE } from '../../../operations/src/migrations/state';
import type { Entry, StoredState } from '../../../operations/src/migrations/stateEntries';

const PREFIX = 'urn:pulumi:prod::prox-ops::';
const VM = 'proxmoxve:index/vmLegacy:VmLegacy';
const CONFIGURATION = 'talos:machine/configurationApply:ConfigurationApply';

const ofNode = (type: string, name: string, more: Partial<Entry> = {}): Entry => ({
  urn: `${PREFIX}prox-ops:node:TalosNode$${type}::${name}`,
  type,
  ...more,
});
const step = (type: string, name: string, dependencies: string[] = []): Entry =>
  ofNode(`pulumi-nodejs:dynamic/prox-ops:${type}`, name, { dependencies });
const urn = (type: string, name: string): string => step(type, name).urn;
const cluster = (outputs = {}): Entry => ({
  urn: `${PREFIX}prox-ops:cluster:Cluster::home`,
  type: 'prox-ops:cluster:Cluster',
  outputs,
});
const stateOf = (...resources: Entry[]): StoredState => ({ deployment: { resources } });

const oldVm = { inputs: { vmId: 8001 }, outputs: { vmId: 8001, deleteUnreferencedDisksOnDestroy: true } };
const withEveryEarlierForm = (): StoredState =>
  stateOf(
    cluster(),
    step('RolloutTurn', 'w1-turn'),
    ofNode(VM, 'w1-vm', oldVm),
    ofNode(CONFIGURATION, 'w1-config', { ignoreChanges: ['*'] }),
    { urn: `${PREFIX}prox-ops:addons:GitOps::home-gitops`, type: 'prox-ops:addons:GitOps' },
  );

describe('the migration of a state', () => {
  it('gives each lifecycle resource its current type', () => {
    assert.equal(currentUrn(urn('HealthGate', 'w1-gate')), urn('NodeReady', 'w1-gate'));
    assert.equal(currentUrn(urn('RolloutTurn', 'w1-turn')), urn('HealthGate', 'w1-turn'));
    for (const current of [urn('HealthGate', 'w1-turn'), urn('NodeReady', 'w1-gate'), urn('NodeDrain', 'w1-drain')])
      assert.equal(currentUrn(current), current);
  });

  it('renames resources, their dependencies and pending operations', () => {
    const deployment = {
      resources: [step('HealthGate', 'w1-gate'), step('RolloutTurn', 'w1-turn', [urn('HealthGate', 'w1-gate')])],
      pending_operations: [{ resource: step('RolloutTurn', 'w2-turn') }],
    };
    assert.deepEqual(migrateState({ deployment }).state.deployment, {
      resources: [step('NodeReady', 'w1-gate'), step('HealthGate', 'w1-turn', [urn('NodeReady', 'w1-gate')])],
      pending_operations: [{ resource: step('HealthGate', 'w2-turn') }],
    });
  });

  it("lets the deletion of a VM keep disks that it does not use, and leaves the user's own VM alone", () => {
    const users = { urn: `${PREFIX}${VM}::nas`, type: VM, ...oldVm };
    const spared = { vmId: 8001, deleteUnreferencedDisksOnDestroy: false, purgeOnDestroy: false };
    assert.deepEqual(
      migrateState(stateOf(ofNode(VM, 'w1-vm', oldVm), users)).state,
      stateOf(ofNode(VM, 'w1-vm', { inputs: spared, outputs: spared }), users),
    );
  });

  it('ties the configuration of a node that 0.6 has returned to its VM, and keeps all other lists', () => {
    const others = [
      ofNode(CONFIGURATION, 'w2-config', { ignoreChanges: ['applyMode'] }),
      ofNode(VM, 'w1-vm', { ignoreChanges: ['*'] }),
    ];
    assert.deepEqual(
      migrateState(stateOf(ofNode(CONFIGURATION, 'w1-config', { ignoreChanges: ['*'] }), ...others)).state,
      stateOf(ofNode(CONFIGURATION, 'w1-config'), ...others),
    );
  });

  it('leaves no dependency on the resources of an unfinished GitOps tool', () => {
    const tool = { urn: `${PREFIX}prox-ops:addons:GitOps::home-gitops`, type: 'prox-ops:addons:GitOps' };
    const { resources = [] } = migrateState(stateOf(tool, step('NodeDrain', 'w1-drain', [tool.urn]))).state.deployment;
    assert.deepEqual(
      resources.map(({ dependencies }) => dependencies),
      [[]],
    );
  });

  it('runs the list in its order on a copy, and records the version', () => {
    const stored = withEveryEarlierForm();
    const { state, done } = migrateState(stored);
    assert.deepEqual(
      done,
      STATE.migrations.map((one) => one.done),
    );
    assert.deepEqual(state.deployment.resources?.[0]?.outputs, { stateVersion: STATE.version });
    assert.deepEqual(stored, withEveryEarlierForm());
  });

  it('does nothing the second time', () => {
    const { state } = migrateState(withEveryEarlierForm());
    assert.equal(migrateState(state).state, state);
  });

  it('still finds earlier forms after a targeted update has recorded the version', () => {
    const { done } = migrateState(stateOf(cluster({ stateVersion: STATE.version }), ofNode(VM, 'w1-vm', oldVm)));
    assert.equal(done.length, 1);
  });

  it('refuses a newer version', () => {
    assert.throws(
      () => migrateState(stateOf(cluster({ stateVersion: STATE.version + 1 }))),
      /The state is from a newer release of prox-ops.* Update prox-ops\.$/,
    );
  });
});
