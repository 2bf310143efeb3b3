import assert from 'node:assert/strict';
import type { KubeObject } from '../../../operations/src/clients/kubernetesObjects';
import { compareManifests } from '../../../operations/src/manifests/compare';
import { updateComponent } from '../../../operations/src/manifests/update';
import { manifestsCheck } from '../../../operations/src/verify/manifests';
import { addressOf, World } from '../support/world';
import { newRound } from '../../../operations/src/cluster/check';

const PATH = '/apis/apps/v1/namespaces/kube-system/deployments/coredns';
const SETTINGS = { kind: 'ConfigMap', metadata: { name: 'coredns' }, data: { Corefile: 'of Talos' } };
const IMAGE = {
  'f:spec': { 'f:template': { 'f:spec': { 'f:containers': { 'k:{"name":"coredns"}': { 'f:image': {} } } } } },
};

const deployment = (image: string, metadata = {}) => ({
  kind: 'Deployment',
  metadata: { name: 'coredns', ...metadata },
  spec: { replicas: 2, template: { spec: { containers: [{ name: 'coredns', image }] } } },
});
const setBy = (manager: string, fieldsV1: object) => ({ managedFields: [{ manager, fieldsV1 }] });

describe("Talos' manifests", () => {
  let world: World;
  let applied: KubeObject[];

  beforeEach(() => {
    world = new World();
    applied = [];
    world.talos.manifests = async () => new Map([['11-core-dns', [deployment('dns:2'), SETTINGS]]]);
    world.kubernetes.put(PATH, deployment('dns:1', setBy('talos', IMAGE)));
  });

  const compare = () => compareManifests(world, world.inputs('w1').access.controlPlanes);
  const states = async () => (await compare()).map(({ state }) => state);

  async function update(availableReplicas: number, replicas = 2, newPods = replicas): Promise<void> {
    const { kubernetes, clock } = world;
    const edited = { metadata: { name: 'coredns', ...setBy('kubectl-edit', { 'f:data': { 'f:Corefile': {} } }) } };
    const objects = {
      read: ({ kind }: KubeObject) => Promise.resolve(kind === 'ConfigMap' ? edited : kubernetes.at(PATH)),
      apply: (object: KubeObject, dryRun: boolean) => Promise.resolve((dryRun || applied.push(object), object)),
    };
    const spec = { ...deployment('dns:2').spec, replicas };
    for (let updatedReplicas = 1; updatedReplicas <= newPods; updatedReplicas++) {
      const status = { observedGeneration: 1, replicas, updatedReplicas, availableReplicas };
      clock.after(20_000 * updatedReplicas, () => kubernetes.put(PATH, { ...deployment('dns:2'), spec, status }));
    }
    const waiting = { clock, signal: new AbortController().signal, report: () => undefined, timeout: 30 };
    await clock.run(updateComponent((await compare())[0]!, { ...waiting, kubernetes, objects }));
  }

  it('fail the verification while an image is outdated', async () => {
    const { kubernetes, talos, proxmox, clock } = world;
    const session = { kubernetes, talos, proxmox, apiServers: talos.apiServers };
    const verify = () => manifestsCheck.run(newRound({ ...world.inputs('w1'), session, clock }));
    assert.match(JSON.stringify(await verify()), /"fail".*coredns has dns:1, not dns:2\. Next: npx prox-ops roll/);
    await update(2);
    assert.equal((await verify()).outcome, 'pass');
  });

  it('do not apply to a workload whose image others have set, or that was deleted', async () => {
    world.kubernetes.put(PATH, deployment('dns:1', setBy('helm', IMAGE)));
    assert.deepEqual(await states(), ['foreign']);
    world.kubernetes.remove(PATH);
    assert.deepEqual(await states(), []);
  });

  it('do not apply while the control planes differ', async () => {
    world.talos.manifests = async (at) =>
      new Map([['11-core-dns', [deployment(at === addressOf('c3') ? 'dns:1' : 'dns:2')]]]);
    assert.deepEqual(await states(), ['mixed']);
  });

  it('are applied without the fields that others have set, the workload last', async () => {
    const annotations = { 'config.k8s.io/owning-inventory': 'talos' };
    const scaled = setBy('kubectl', { 'f:spec': { 'f:replicas': {} } });
    world.kubernetes.put(PATH, deployment('dns:1', { ...scaled, annotations }));
    await update(2);
    const wanted = deployment('dns:2', { annotations });
    assert.deepEqual(applied, [
      { ...SETTINGS, data: {} },
      { ...wanted, spec: { template: wanted.spec.template } },
    ]);
  });

  it('are waited for as long as pods are replaced', async () => {
    await update(20, 20);
    assert.deepEqual(await states(), ['current']);
  });

  it('fail after the timeout if no further pod is replaced', async () => {
    const began = world.clock.now();
    await assert.rejects(update(20, 20, 3), /3 of 20 pods new, 20 ready \(no progress for 30 s\)/);
    assert.ok(world.clock.now() - began <= 92_000);
  });

  it('fail if a new pod does not become ready', async () => {
    await assert.rejects(update(1), /2 of 2 pods new, 1 ready/);
  });
});
