import assert from 'node:assert/strict';
import { type ClusterPlan, describeMachine } from '../../../../config/plan';
import { unfinishedWork } from '../../../../driver/features/backup/save';
import { changeText, openPoints, surveyProxmox } from '../../../../driver/features/backup/survey';
import type { Deployment, StateEntry } from '../../../../driver/engine/state/deployment';
import { armGuards } from '../../../../driver/engine/repairs/guards';
import { withMachines, withoutCluster, withToken } from '../../../../driver/engine/repairs/restored';
import { withoutBootstrap } from '../../../../driver/engine/repairs/unfinishedBuild';
import {
  BOOTSTRAP_TYPE,
  GUARD_TYPE,
  IDENTITY_TYPE,
  NODE_READY_TYPE,
  StackState,
  VM_TYPE,
} from '../../../../driver/engine/state/state';
import { SECRETS_TYPE } from '../../../../driver/engine/state/stateEntries';
import { splitUrn } from '../../../../driver/run/urn';
import { OLD } from './sample';
import { FakeGuests } from '../../../support/guests';

const NEW = { talos: 'v1.13.0', kubernetes: 'v1.34.3' };

function entry(parent: StateEntry | undefined, type: string, name: string, inputs = {}, more = {}): StateEntry {
  const urn = `urn:pulumi:home::prox-ops::${[...(parent ? splitUrn(parent.urn).types : []), type].join('$')}::${name}`;
  return { urn, type, custom: true, inputs, outputs: inputs, ...(parent && { parent: parent.urn }), ...more };
}

const cluster = entry(undefined, 'prox-ops:cluster:Cluster', 'home');
const shared = entry(cluster, 'prox-ops:cluster:Shared', 'shared');
const node = entry(cluster, 'prox-ops:node:TalosNode', 'w1');
const provider = entry(cluster, 'pulumi:providers:kubernetes', 'applications');
const VM = {
  vmId: 101,
  name: 'w1',
  nodeName: 'pve',
  cpu: { cores: 2 },
  memory: { dedicated: 4096 },
  deleteUnreferencedDisksOnDestroy: false,
  purgeOnDestroy: false,
};
const vm = entry(node, VM_TYPE, 'w1-vm', {
  ...VM,
  clone: { vmId: 900 },
  description: describeMachine(OLD, 's', undefined),
});
const RESOURCES = [
  entry(undefined, 'pulumi:pulumi:Stack', 'stack', { kubeconfig: '', talosconfig: '' }),
  ...[cluster, shared, node, provider, vm],
  entry(shared, SECRETS_TYPE, 'secrets'),
  entry(shared, BOOTSTRAP_TYPE, 'bootstrap'),
  entry(shared, VM_TYPE, 'template-a', { vmId: 900, name: 'talos', nodeName: 'pve', template: true }),
  entry(node, NODE_READY_TYPE, 'w1-gate', { release: OLD, access: 'old token' }),
  entry(undefined, 'kubernetes:core/v1:Namespace', 'photos', {}, { provider: `${provider.urn}::id` }),
  entry(undefined, 'cloudflare:index:Record', 'dns', {}, { dependencies: [vm.urn] }),
];
const STATE = { version: 3, deployment: { resources: RESOURCES } };
const W1 = { vmid: 101, name: 'w1', tags: 'prox-ops;home;worker', cores: 2, memory: '4096' };

const byName = ({ deployment }: Deployment) =>
  Object.fromEntries(deployment.resources!.map((one) => [splitUrn(one.urn).name, one]));

function survey(vms: ({ vmid: number } & Record<string, unknown>)[], online = true) {
  const guests = vms.map((one) => ({ ...one, node: 'pve', host: 'pve' }));
  const find = async (id: number) => guests.find(({ vmid }) => vmid === id);
  const proxmox = {
    site: async () => ({ guests, hosts: [{ name: 'pve', online }] }),
    list: async () => guests,
    vm: find,
    writer: new FakeGuests(Object.fromEntries(vms.map((config) => [config.vmid, { config }])), 'pve'),
    get: (path: string) => find(Number(/\d+/.exec(path))),
  };
  return surveyProxmox(proxmox as never, 'home', RESOURCES);
}

describe('the state of an archive', () => {
  it('gets the VMs and templates of later rollouts', async () => {
    const description = describeMachine(NEW, 's', undefined);
    const found = await survey([
      { ...W1, description: `${description}\n`, memory: '8192' },
      { vmid: 910, name: 'talos', tags: 'prox-ops;template', template: 1, description: 'new' },
    ]);
    const nodes = [{ name: 'w1', release: NEW, templateVmId: 910 }];
    const plan = { nodes, templates: [{ key: 'b', vmId: 910, host: 'pve' }] } as ClusterPlan;
    const state = byName(withMachines(STATE, found, plan));
    assert.deepEqual(found.changed[0]?.settings, ['memory']);
    assert.match(changeText(found.changed[0], 'after the backup'), /Kubernetes v1\.34\.3, memory: 8192\./);
    const hardware = { cpu: { cores: 2, sockets: 1 }, memory: { dedicated: 8192 } };
    assert.deepEqual(state['w1-vm']?.outputs, { ...VM, ...hardware, description, clone: { vmId: 910 } });
    assert.deepEqual(state['w1-gate']?.inputs?.release, { ...NEW, schematic: 's' });
    assert.deepEqual([state['template-a'], state['template-b']?.id], [undefined, '910']);
  });

  describe('with a guard for each VM and template', () => {
    const templateA = byName(STATE)['template-a']!;
    const identity = entry(node, IDENTITY_TYPE, 'w1-identity', { access: { talosconfig: '{}' } });
    const secrets = entry(shared, SECRETS_TYPE, 'secrets', { machineSecrets: { cluster: { id: 'ours' } } });
    const plan = { nodes: [], templates: [{ key: 'b', vmId: 910, host: 'pve' }] } as unknown as ClusterPlan;
    const live = (vmId: number, name: string) => ({ vmId, host: 'pve', name, description: name });
    const armed = (): Deployment => {
      const resources = [...RESOURCES.map((one) => (one.type === SECRETS_TYPE ? secrets : one)), identity];
      const state = new StackState(structuredClone({ version: 3, deployment: { resources } }));
      armGuards(state);
      return state.withoutPending() as Deployment;
    };
    const guards = ({ deployment }: Deployment) =>
      deployment
        .resources!.filter(({ type }) => type === GUARD_TYPE)
        .map(({ id, outputs }) => `${id} ${(outputs?.guarded as { name: string }).name}`)
        .sort();

    it('keeps them, also if all nodes are lost, and follows the templates of later rollouts', () => {
      const found = { changed: [], templates: [live(900, 'rebuilt'), live(910, 'added')], missing: [] };
      const restored = withMachines(armed(), found, plan);
      assert.deepEqual(guards(restored), ['101 w1', '900 rebuilt', '910 added']);
      assert.deepEqual(guards(withoutCluster(restored)), ['900 rebuilt', '910 added']);
    });

    it('guards a new template when no node is left, and forgets the guard of one that is gone', () => {
      const found = { changed: [], templates: [live(910, 'added')], missing: [templateA.urn] };
      assert.deepEqual(guards(withMachines(withoutCluster(armed()), found, plan)), ['910 added']);
    });
  });

  it('names added and missing nodes, and does not take an offline host for a lost one', async () => {
    const same = { ...W1, description: vm.inputs?.description };
    const withCopy = await survey([same, { ...same, vmid: 500 }]);
    assert.deepEqual((await survey([{ ...same, description: `${String(same.description)}\nnotes` }])).changed, []);
    assert.deepEqual([withCopy.changed, openPoints(withCopy)], [[], []]);
    const [missing = '', added = ''] = openPoints(await survey([{ ...W1, vmid: 102, name: 'w2' }]));
    assert.match(missing, /VM 101 .*roll --replace w1/);
    assert.match(added, /w2.*adopt --overwrite/);
    assert.match(openPoints(await survey([], false)).join(), /w1 could not be compared/);
  });

  it('advises no new VM for a node that runs with another id', async () => {
    const [first = '', ...others] = openPoints(await survey([{ ...W1, vmid: 102, status: 'running' }]));
    assert.deepEqual([/w1.*adopt --overwrite/.test(first), others], [true, []]);
  });

  it("forgets a lost cluster, but not its secrets or the user's resources in other systems", () => {
    const state = byName(withoutCluster(STATE));
    assert.deepEqual(Object.keys(state), ['stack', 'home', 'shared', 'secrets', 'template-a', 'dns']);
    assert.deepEqual(state.dns?.dependencies, []);
  });

  it("forgets the user's objects in Kubernetes with the bootstrap, too, but keeps the machines", () => {
    const deletedWith = byName(STATE).bootstrap?.urn;
    const resources = [...RESOURCES, entry(undefined, 'kubernetes:core/v1:Secret', 'login', {}, { deletedWith })];
    const left = withoutBootstrap(resources);
    const gone = resources.filter(({ urn }) => !left.some((one) => one.urn === urn));
    assert.deepEqual(
      gone.map(({ urn }) => splitUrn(urn).name),
      ['applications', 'bootstrap', 'photos', 'login'],
    );
  });

  it('gets a new token', () => {
    assert.equal(byName(withToken(STATE, 'old token', 'new $&'))['w1-gate']?.inputs?.access, 'new $&');
  });

  it('is not saved while a node is half replaced', () => {
    const state = new StackState(structuredClone(STATE));
    assert.equal(unfinishedWork(state), undefined);
    state.markDeleted(vm.urn);
    assert.match(unfinishedWork(state) ?? '', /replacement of w1/);
  });
});
