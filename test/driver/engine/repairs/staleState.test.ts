import assert from 'node:assert/strict';
import { describeMachine, type NodePlan } from '../../../../config/plan';
import { staleFindings } from '../../../../driver/engine/repairs/staleState';
import { VM_TYPE } from '../../../../driver/engine/state/state';
import { ProxmoxError } from '@prox-ops/operations/clients/proxmox/client';

interface Machine {
  talos?: string;
  kubernetes?: string;
  memory?: number;
  cores?: number;
}
const USUAL = { talos: 'v1.13.9', kubernetes: 'v1.34.3', memory: 6144, cores: 2 };

/** Each side has the usual machine, with these differences. */
async function found(sides: { vm?: Machine; state?: Machine; file?: Machine }, entry = {}, config = {}) {
  const vm = { ...USUAL, ...sides.vm };
  const state = { ...USUAL, ...sides.state };
  const file = { ...USUAL, ...sides.file };
  const inputs = {
    ...{ vmId: 101, name: 'w1', description: describeMachine(state, 's', undefined) },
    ...{ cpu: { cores: state.cores }, memory: { dedicated: state.memory } },
  };
  const node = {
    name: 'w1',
    release: file,
    hardware: { ...file, sockets: 1 },
  };
  const live = {
    ...{ description: `${describeMachine(vm, 's', undefined)}\n`, cores: vm.cores, memory: String(vm.memory) },
    ...config,
  };
  const findings = await staleFindings(
    { ofNode: () => [{ urn: 'vm', type: VM_TYPE, inputs, ...entry }] },
    [node as unknown as NodePlan],
    { vm: () => Promise.resolve({ vmid: 101, name: 'w1', host: 'pve', uuid: '', config: live }) },
  );
  return findings.map(({ severity, code, node, expected, found }) => [severity, code, node, expected, found]);
}

describe('a state that is older than the cluster', () => {
  it('blocks if another folder has upgraded a node', async () => {
    assert.deepEqual(await found({}), []);
    assert.deepEqual(await found({ vm: { talos: 'v1.13.10', kubernetes: 'v1.35.0' } }), [
      ['blocker', 'stale-state', 'w1', 'v1.13.9', 'Talos v1.13.10'],
      ['blocker', 'stale-state', 'w1', 'v1.34.3', 'Kubernetes v1.35.0'],
    ]);
  });

  it('is not assumed for a size, which people change by hand', async () => {
    assert.deepEqual(await found({ vm: { memory: 16384 } }), []);
  });

  it('is not assumed for a VM that was restored to an older release', async () => {
    assert.deepEqual(await found({ vm: { talos: 'v1.12.14', kubernetes: 'v1.33.1' } }), []);
  });

  it('is not assumed while a change is unfinished or is being taken back', async () => {
    const next = { talos: 'v1.13.10', memory: 8192 };
    assert.deepEqual(await found({ file: next }), []);
    assert.deepEqual(await found({ vm: next, file: next }), []);
    assert.doesNotMatch((await found({ state: next, file: next })).join(), /blocker/);
    assert.deepEqual(await found({ vm: next }, { pendingReplacement: true }), []);
  });

  it('does not block a VM with added notes, or one whose host does not answer', async () => {
    assert.deepEqual(await found({}, {}, { description: `${describeMachine(USUAL, 's', undefined)}\nmy notes` }), []);
    const adopted = await found({ vm: { memory: 16384 }, file: { cores: 4 } }, {}, { description: 'my notes' });
    assert.doesNotMatch(adopted.join(), /blocker/);
    const state = { ofNode: () => [{ urn: 'vm', type: VM_TYPE, inputs: {} }] };
    const offline = { vm: () => Promise.reject(new ProxmoxError('595 No route to host', 595)) };
    assert.deepEqual(await staleFindings(state, [{ name: 'w1' } as NodePlan], offline), []);
  });
});
