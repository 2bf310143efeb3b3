import assert from 'node:assert/strict';
import type { KubeObject } from '../../../operations/src/clients/kubernetesObjects';
import { compareManifests } from '../../../operations/src/manifests/compare';
import { findLeftAlone } from '../../../operations/src/manifests/leftAlone';
import { updateComponent } from '../../../operations/src/manifests/update';
import { addressOf, World } from '../support/world';

const pathOf = ({ kind, metadata }: KubeObject) =>
  `${kind === 'ConfigMap' ? '/api/v1' : '/apis/apps/v1'}/namespaces/kube-system/${kind?.toLowerCase()}s/${metadata.name}`;
const daemonSet = (name: string, ...flags: string[]) => ({
  kind: 'DaemonSet',
  metadata: { name, namespace: 'kube-system' },
  spec: { template: { spec: { containers: [{ name, image: 'image:1', command: [name, ...flags] }] } } },
});
const configMap = (name: string, value: string) => ({
  kind: 'ConfigMap',
  metadata: { name, namespace: 'kube-system' },
  data: { value },
});
const fieldOfProxy = (field: string) => ({
  'f:spec': { 'f:template': { 'f:spec': { 'f:containers': { 'k:{"name":"kube-proxy"}': { [`f:${field}`]: {} } } } } },
});

describe("the settings in Talos' manifests", () => {
  let world: World;

  beforeEach(() => void (world = new World()));

  function runs<T extends KubeObject>(object: T, other?: { manager: string; fieldsV1: object }): T {
    const managedFields = [{ manager: 'talos', fieldsV1: {} }, ...(other ? [other] : [])];
    const status = { observedGeneration: 9 };
    world.kubernetes.put(pathOf(object), { ...object, metadata: { ...object.metadata, managedFields }, status });
    return object;
  }
  const wants = (id: string, ...objects: KubeObject[]) =>
    void (world.talos.manifests = () => Promise.resolve(new Map([[id, objects]])));
  const compare = () => compareManifests(world, [addressOf('c1')]);
  const states = async () => (await compare()).map(({ state }) => state);
  const read = (object: KubeObject) => Promise.resolve(world.kubernetes.at(pathOf(object)));

  async function update(failsAt?: string): Promise<void> {
    const apply = (object: KubeObject, dryRun: boolean) =>
      !dryRun && object.kind === failsAt
        ? Promise.reject(new Error('cut'))
        : Promise.resolve(dryRun ? object : runs(object));
    const { clock, kubernetes } = world;
    const waiting = { clock, signal: new AbortController().signal, report: () => undefined, timeout: 30 };
    await clock.run(updateComponent((await compare())[0]!, { ...waiting, kubernetes, objects: { read, apply } }));
  }

  async function leftAlone(cluster: object, normalized = (object: KubeObject) => object): Promise<string> {
    const objects = () => ({ read, apply: (object: KubeObject) => Promise.resolve(normalized(object)) });
    const sources = { kubernetes: world.kubernetes, talos: world.talos, objects };
    return (await findLeftAlone(sources, addressOf('c1'), JSON.stringify({ cluster })))
      .map((one) => one.message)
      .join();
  }

  for (const [what, before, after] of [
    ['added', [], ['--v=2']],
    ['removed', ['--v=2'], []],
  ] as const)
    it(`reach kube-proxy if a flag was ${what}, and a pod must keep running before the next one follows`, async () => {
      const path = pathOf(runs(daemonSet('kube-proxy', ...before)));
      wants('10-kube-proxy', daemonSet('kube-proxy', ...after));
      assert.deepEqual(await states(), ['outdated']);
      await update();
      assert.deepEqual([await states(), world.kubernetes.at(path).spec.minReadySeconds], [['current'], 10]);
    });

  it("restart flannel's pods for another ConfigMap, also after a run that ended in between", async () => {
    wants('05-flannel', runs(configMap('kube-flannel-cfg', 'old')), runs(daemonSet('kube-flannel')));
    assert.deepEqual(await states(), ['current']);
    wants('05-flannel', configMap('kube-flannel-cfg', 'new'), daemonSet('kube-flannel'));
    await assert.rejects(update('DaemonSet'), /cut/);
    assert.deepEqual(await states(), ['outdated']);
    await update();
    assert.deepEqual(await states(), ['current']);
  });

  it('leave an edited command alone, and name the flag of the stack file that it lacks', async () => {
    runs(daemonSet('kube-proxy', '--own'), { manager: 'kubectl-edit', fieldsV1: fieldOfProxy('command') });
    wants('10-kube-proxy', daemonSet('kube-proxy', '--of-talos', '--v=2'));
    assert.deepEqual([await states(), await leftAlone({})], [['current'], '']);
    assert.match(await leftAlone({ proxy: { extraArgs: { v: '2' } } }), /^kube-proxy does not get --v from the stack/);
  });

  it('name a disabled kube-proxy that still runs, unless a chart has taken it over', async () => {
    const disabled = { proxy: { disabled: true } };
    assert.equal(await leftAlone(disabled), '');
    runs(daemonSet('kube-proxy'));
    assert.match(await leftAlone(disabled), /^kube-proxy still runs/);
    runs(daemonSet('kube-proxy'), { manager: 'helm', fieldsV1: fieldOfProxy('image') });
    assert.equal(await leftAlone(disabled), '');
  });

  it("name an object that differs from the owner's manifest, unless it only has another form or another manager", async () => {
    const inline = { inlineManifests: [{ name: 'own', contents: '' }] };
    wants('99-own', runs(configMap('own', 'old')), configMap('deleted', 'any'));
    assert.equal(await leftAlone(inline), '');
    wants('99-own', configMap('own', 'new'));
    assert.match(await leftAlone(inline), /^ConfigMap kube-system\/own differs/);
    assert.equal(await leftAlone(inline, (object) => world.kubernetes.at(pathOf(object))), '');
    wants('99-https://example.org/latest/all.yaml', configMap('own', 'new'));
    assert.equal(await leftAlone(inline), '');
    wants('99-https://example.org/v1.2.0/all.yaml', configMap('own', 'new'));
    assert.match(await leftAlone(inline), /differs/);
    runs(configMap('own', 'old'), { manager: 'kustomize-controller', fieldsV1: { 'f:data': { 'f:value': {} } } });
    assert.equal(await leftAlone(inline), '');
  });
});
