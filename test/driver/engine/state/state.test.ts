import assert from 'node:assert/strict';
import { type StateEntry, withKnownDependencies } from '../../../../driver/engine/state/deployment';
import { NODE_READY_TYPE, StackState, VM_TYPE } from '../../../../driver/engine/state/state';

const SHARED = 'urn:pulumi:lab::p::prox-ops:cluster:Shared$type::';

describe('the state after a host was removed from the Proxmox cluster', () => {
  it('has only VMs of this host that Proxmox still lists, because no request can delete the rest', () => {
    const on = (nodeName: string, vmId?: number) => ({
      urn: `${SHARED}${nodeName}-${vmId}`,
      type: vmId === undefined ? 'proxmoxve:download/file:File' : VM_TYPE,
      inputs: { nodeName, vmId },
    });
    const node = {
      urn: `${SHARED}node`,
      type: NODE_READY_TYPE,
      inputs: {},
      dependencies: [`${SHARED}odin-1`, `${SHARED}thor-2`],
    };
    const resources = [on('odin', 1), on('thor', 2), on('thor', 3), on('thor'), node];
    const state = new StackState({ version: 3, deployment: { resources } });
    assert.deepEqual(state.hosts(), ['odin', 'thor']);
    assert.deepEqual(state.forgetHosts(['odin', 'thor'], []), [], 'another Proxmox has answered');
    assert.equal(state.forgetHosts(['thor'], [1, 3]).length, 2);
    const left = state.withoutPending().deployment.resources as (typeof node)[];
    assert.deepEqual(
      left.map(({ urn, dependencies }) => [urn, ...dependencies].map((one) => one.replace(SHARED, ''))),
      [['odin-1'], ['thor-3'], ['node', 'odin-1']],
    );
  });

  it('may have null for the dependencies of a property', () => {
    const entry = { urn: 'vm', propertyDependencies: { name: null } } as unknown as StateEntry;
    assert.deepEqual(withKnownDependencies([entry])[0]?.propertyDependencies, { name: [] });
  });
});

it('a state forgets a Cilium whose installation failed, so that it is repeated with the current values', () => {
  const release = (name: string, initErrors: string[]) => ({
    urn: SHARED + name,
    type: 'kubernetes:helm.sh/v3:Release',
    inputs: { name },
    initErrors,
  });
  const stateWith = (...resources: ReturnType<typeof release>[]) =>
    new StackState({ version: 3, deployment: { resources } });
  assert.equal(stateWith(release('cilium', []), release('argocd', ['failed'])).forgetFailedCni(), false);
  const failed = stateWith(release('cilium', ['failed']));
  assert.equal(failed.forgetFailedCni(), true);
  assert.deepEqual(failed.resources(), []);
  const urn = 'urn:pulumi:lab::p::prox-ops:addons:AddOns$prox-ops:addons:Bootstrap$kubernetes:helm.sh/v3:Release::dns';
  assert.equal(stateWith({ ...release('coredns', ['failed']), urn }).forgetFailedCni(), true);
});

describe('the state of a node', () => {
  it('says whether its data disk outlives its VM', () => {
    const ready = (name: string, more: object) => ({
      urn: `urn:pulumi:lab::p::prox-ops:node:TalosNode$${NODE_READY_TYPE}::${name}-ready`,
      type: NODE_READY_TYPE,
      parent: `urn:pulumi:lab::p::prox-ops:node:TalosNode::${name}`,
      inputs: { node: { name, ...more } },
    });
    const state = new StackState({
      version: 3,
      deployment: { resources: [ready('w1', { keepsDataDisk: true }), ready('w2', {})] },
    });
    assert.deepEqual(
      ['w1', 'w2', 'w3'].map((name) => state.custodyOf(name)),
      ['held', 'none', 'none'],
    );
  });
});
