import assert from 'node:assert/strict';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { cordoned, editStack, generations } from '../support/engine-cluster';
import { assertInvariants } from '../support/invariants';
import { useCluster } from '../support/lab-suite';
import { testNetwork } from '../support/network';

const NODES = ['k8s-ctrl-1', 'k8s-work-1', 'k8s-work-2', 'k8s-work-3', 'k8s-work-5'];
const NODE = 'k8s-work-5';
const VM = 8008;
const BASE = 160;

/** Its replicas are on its data disk, which the next VM gets. */
describe('a worker whose machine is dead', () => {
  const rollout = { drainTimeout: 90, drainAttempts: 1, strategy: 'replace' };
  const engine = useCluster({ base: BASE, nodes: NODES, rollout });

  /** Waits until Kubernetes reports the node as unknown. Before that, its kubelet could just be slow. */
  async function waitUntilUnknown(): Promise<void> {
    const kubeconfig = join(engine.project, 'kubeconfig');
    writeFileSync(kubeconfig, await engine.lab.parts.kubernetes.adminKubeconfig(), { mode: 0o600 });
    const wait = [
      '--kubeconfig',
      kubeconfig,
      'wait',
      '--for=condition=Ready=Unknown',
      `node/${NODE}`,
      '--timeout=120s',
    ];
    const { code, output } = await engine.runWith({}, 'kubectl', ...wait);
    assert.equal(code, 0, output);
    rmSync(kubeconfig);
  }

  it('is replaced on request when its VM was deleted by hand', async () => {
    const before = generations(engine);
    engine.lab.parts.proxmox.byHand.stop(VM);
    engine.lab.parts.proxmox.byHand.remove(VM);
    await waitUntilUnknown();
    const { code, output } = await engine.proxOps('roll', '--yes', '--replace', NODE);
    assert.equal(code, 0, output);
    assert.notEqual(generations(engine)[NODE], before[NODE]);
    assert.equal(await cordoned(engine, NODE), false);
    await assertInvariants(engine);
  });

  it('joins again when its VM was deleted by hand and removed from the state with pulumi refresh', async () => {
    engine.lab.parts.proxmox.byHand.stop(VM);
    engine.lab.parts.proxmox.byHand.remove(VM);
    for (const command of ['refresh', 'up'])
      assert.match(await engine.pulumiFails(command, '--yes', '--skip-preview'), /prox-ops roll --replace k8s-work-5/);
    await waitUntilUnknown();
    const { code, output } = await engine.proxOps('roll', '--yes', '--nodes', NODE);
    assert.equal(code, 0, output);
    await engine.exits(0, 'health');
    await assertInvariants(engine);
  });

  it('gets a new machine on another host after its host was removed from the Proxmox cluster', async () => {
    const [name, host] = ['k8s-work-1', 'thor'];
    const { site, byHand } = engine.lab.parts.proxmox;
    for (const vm of site.vms.all().filter((one) => one.host === host)) {
      if (vm.power) byHand.stop(vm.vmid);
      byHand.remove(vm.vmid);
    }
    const { hosts } = engine.lab.world.inventory;
    hosts.splice(
      hosts.findIndex((one) => one.name === host),
      1,
    );
    editStack(engine, (document, nodes) => document.setIn([...nodes, name, 'host'], 'odin'));
    // `linstor node lost`
    const lost = await fetch(`${testNetwork(BASE).linstorUrl}/v1/nodes/${name}/lost`, { method: 'DELETE' });
    assert.equal(lost.status, 200);
    await engine.exits(0, 'roll', '--yes', '--nodes', name);

    assert.equal(engine.lab.status().vms.find((vm) => vm.name === name)?.host, 'odin');
    // The replicas of the lost disk are missing until the owner follows this advice.
    const advice = (await engine.exits(2, 'health', '--json')).matchAll(/linstor resource-group adjust ([\w-]+)/g);
    for (const group of new Set([...advice].map(([, name]) => name))) {
      const request = { method: 'POST', headers: { 'content-type': 'application/json' }, body: '{}' };
      const adjusted = await fetch(`${testNetwork(BASE).linstorUrl}/v1/resource-groups/${group}/adjust`, request);
      assert.ok(adjusted.ok, await adjusted.text());
    }
    await engine.exits(0, 'health', '--wait');
    assert.doesNotMatch((await engine.pulumi(['stack', 'export'])).stdout, /"nodeName": "thor"/);
  });
});
