import assert from 'node:assert/strict';
import { generations, setKey, withEdits } from '../support/engine-cluster';
import { SMALL, useCluster } from '../support/lab-suite';

const WORKER = 'k8s-work-2';
const sysctl = (name: string) => ({ machine: { sysctls: { [name]: '10' } } });

describe('what runs in a cluster with flannel and a kernel argument', () => {
  const engine = useCluster({ ...SMALL, base: 238 }, (lab) => {
    setKey(lab, 'cluster.cni', 'flannel');
    setKey(lab, 'cilium', undefined);
    setKey(lab, 'talos.kernelArgs', { standard: ['iommu=pt'] });
  });
  const directUp = ['up', '--yes', '--skip-preview'];

  it('gives kube-proxy a new flag', async () => {
    setKey(engine, 'talos.patches.controlplane', [{ cluster: { proxy: { extraArgs: { v: '2' } } } }]);
    setKey(engine, `nodes.${WORKER}.patches`, [sysctl('vm.swappiness')]);
    assert.match(await engine.exits(0, 'roll', '--yes'), /updating the settings of kube-proxy/);
    assert.match(await engine.exits(0, 'status', '--exit-code'), /All nodes are up to date/);
  });

  it('lets a direct pulumi up replace a VM without a setting that the stack file has dropped', async () => {
    const before = generations(engine)[WORKER];
    setKey(engine, `nodes.${WORKER}.patches`, undefined);
    setKey(engine, `nodes.${WORKER}.hardware.memory`, 6144);
    await engine.pulumiSucceeds(...directUp);
    assert.notEqual(generations(engine)[WORKER], before);
    assert.doesNotMatch(await engine.pulumiSucceeds('stack', 'export'), /"nextMachine": [{"]/);
  });

  it('lets no direct pulumi up drop a setting that was made with talosctl', async () => {
    await engine.exits(0, 'talosconfig', 'talosconfig');
    const { address = '' } = engine.lab.status().machines.find(({ node }) => node === WORKER) ?? {};
    const patch = ['patch', 'machineconfig', '--patch', JSON.stringify(sysctl('vm.dirty_ratio'))];
    const target = ['--talosconfig', 'talosconfig', '-e', address, '-n', address];
    assert.equal((await engine.runWith({}, 'talosctl', ...patch, ...target)).code, 0);
    const before = generations(engine);
    for (const [key, value] of [
      ['hardware.memory', 7168],
      ['labels', { rack: 'a' }],
    ] as const)
      await withEdits(engine, async () => {
        setKey(engine, `nodes.${WORKER}.${key}`, value);
        assert.match(await engine.pulumiFails(...directUp), /would\s+lose[^]*machine\.sysctls\.vm\.dirty_ratio/);
      });
    assert.deepEqual(generations(engine), before);
  });
});
