import assert from 'node:assert/strict';
import { ownershipTag } from '@prox-ops/operations/clients/proxmox/ownershipTag';
import { TalosError } from '@prox-ops/operations/clients/talos';
import type { Stack } from '@pulumi/pulumi/automation';
import { plain, type StateEntry } from '../../../../driver/engine/state/deployment';
import { otherCaFindings } from '../../../../driver/engine/access/otherCas';
import { untaggedVmsIn } from '../../../../driver/engine/state/owner';
import { armGuards } from '../../../../driver/engine/repairs/guards';
import { withJoined } from '../../../../driver/engine/repairs/lateJoin';
import {
  CONFIGURATION_TYPE,
  DATA_DISK_SIZE_TYPE,
  guardOf,
  IDENTITY_TYPE,
  NODE_READY_TYPE,
  StackState,
  VM_TYPE,
} from '../../../../driver/engine/state/state';
import { SECRETS_TYPE } from '../../../../driver/engine/state/stateEntries';
import { nodeStage } from '../../../../driver/rollout/node/stage';
import { FakeGuests, OWNER, UUID, W1_CONFIG } from '../../../support/guests';
import { production } from '../../../support/stack-files';

const TOP = 'urn:pulumi:lab::p::prox-ops:cluster:Cluster';
const NODE = `${TOP}$prox-ops:node:TalosNode`;
const own = (type: string, name: string, inputs: object, more: object = {}): StateEntry => ({
  ...{ urn: `${NODE}$${type}::w1-${name}`, parent: `${NODE}::w1`, type, custom: true, id: '101' },
  ...{ inputs: { ...inputs }, outputs: { ...inputs }, ...more },
});
const pem = (text: string): string => Buffer.from(text).toString('base64');

const node = { name: 'w1', role: 'controlplane', address: '10.0.0.1', vmId: 101, host: 'thor', uuid: UUID };
const machineSecrets = { cluster: { id: 'ours' }, certs: { k8s: { cert: pem('k8s') } } };
const vm = own(VM_TYPE, 'vm', { vmId: 101, name: 'w1', nodeName: 'thor' }, { created: '2027-01-01T10:00:00Z' });
const ENTRIES: StateEntry[] = [
  {
    urn: `${TOP}$prox-ops:talos:TalosSecrets$${SECRETS_TYPE}::lab-secrets`,
    type: SECRETS_TYPE,
    custom: true,
    inputs: {},
    outputs: { machineSecrets },
  },
  { urn: `${NODE}::w1`, type: 'prox-ops:node:TalosNode', custom: false },
  own(IDENTITY_TYPE, 'identity', { node, access: { talosconfig: '{}' } }),
  vm,
  own(CONFIGURATION_TYPE, 'config', {}, { dependencies: [vm.urn] }),
];
const stateOf = (resources = ENTRIES) =>
  new StackState({ version: 3, deployment: { resources: structuredClone(resources) } });

describe('a state of an earlier release, or of a killed run', () => {
  it('gets a guard between each VM and its configuration, once', () => {
    const state = stateOf();
    assert.deepEqual([armGuards(state), armGuards(state)], [true, false]);
    const [guard, configuration] = state.resources().slice(-2) as StateEntry[];
    assert.deepEqual([guard?.urn, guard?.dependencies], [guardOf(vm.urn), [vm.urn]]);
    assert.deepEqual(plain(guard?.outputs?.['access']), { talosconfig: '{}', owner: OWNER });
    assert.deepEqual(configuration?.dependencies, [vm.urn, guard?.urn]);
  });

  it('gives the guard no dependent that the program may register before it', () => {
    const size = own(DATA_DISK_SIZE_TYPE, 'data-size', {}, { dependencies: [vm.urn] });
    const ready = own(NODE_READY_TYPE, 'gate', {}, { dependencies: [vm.urn] });
    const state = stateOf([...ENTRIES, size, ready]);
    armGuards(state);
    const dependents = (state.resources() as StateEntry[]).filter((one) => one.dependencies?.includes(guardOf(vm.urn)));
    assert.deepEqual(dependents.map(({ type }) => type).sort(), [CONFIGURATION_TYPE, NODE_READY_TYPE].sort());
  });

  it('gets the guard back that the engine has deleted, if the VM is still there', () => {
    const state = stateOf();
    armGuards(state);
    state.markDeleted(guardOf(vm.urn));
    assert.deepEqual([armGuards(state), state.exists(guardOf(vm.urn))], [true, true]);
  });

  it('keeps the provider from the tags of a VM until it has its mark', () => {
    const marked = { ...vm, inputs: { ...vm.inputs, tags: [ownershipTag(OWNER, 101)] } };
    assert.deepEqual(untaggedVmsIn(stateOf()), { found: { unmarked: [101] } });
    assert.deepEqual(untaggedVmsIn(stateOf(ENTRIES.map((one) => (one === vm ? marked : one)))), {});
  });

  it('gets all steps of a node that has joined late, which is then no longer leaving or unjoined', () => {
    const state = stateOf(withJoined(ENTRIES, 'w1', undefined));
    assert.deepEqual([state.joinedNodes(), nodeStage(state, undefined, 'w1').stage], [[node], 'inService']);
    state.markDeleted(state.ofNode('w1').find(({ type }) => type.endsWith(':NodeReady'))!.urn);
    assert.equal(nodeStage(state, undefined, 'w1').stage, 'pastLastCheck');
  });
});

describe('a control plane with other authorities than the state', () => {
  async function codes(machineConfiguration: () => Promise<string>, runs = true): Promise<unknown[]> {
    const token = { value: 'a@pve!b=00000000-0000-4000-8000-000000000000', secret: true };
    const stack = {
      workspace: { workDir: '/nowhere', envVars: {} },
      getAllConfig: () => Promise.resolve({ 'prox-ops:proxmoxToken': token }),
      ports: {
        readStackFile: () => Promise.resolve(production()),
        configWithoutCli: () => Promise.resolve(undefined),
        proxmox: () => ({ writer: new FakeGuests({ 101: { config: W1_CONFIG, runs } }) }),
        talos: () => ({ machineConfiguration, maintenanceStatus: refusal }),
      },
    };
    return (await otherCaFindings(stack as unknown as Stack, stateOf())).map(({ code }) => code);
  }
  const refusal = () => Promise.reject(new TalosError('foreign', 'x509: unknown authority'));
  const having = (authority: string) => async () => `version: v1alpha1\ncluster: { ca: { crt: ${pem(authority)} } }`;

  it('blocks after a rotation of either authority', async () => {
    assert.deepEqual(await codes(having('k8s')), []);
    assert.deepEqual(await codes(having('rotated')), ['other-authorities']);
    assert.deepEqual(await codes(refusal), ['other-authorities']);
  });

  it('is another machine at that address if the VM is off', async () => {
    assert.deepEqual(await codes(refusal, false), []);
  });
});
