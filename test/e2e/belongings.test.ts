import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { AppsV1Api, KubeConfig } from '@kubernetes/client-node';
import { KEEPS_DATA_IN } from '../../lab/monitor/written-data';
import { coreApi } from '../support/engine-cluster';
import { HandmadeLab, QUICK } from '../support/handmade-lab';
import { PUBLIC_CLUSTERS } from '../support/public-clusters';
import { inLab } from '../support/public-lab';

describe('what the owner of an adopted cluster keeps on its VMs', function () {
  this.timeout(20 * 60_000);
  let lab: HandmadeLab;
  let reported = 0;

  /** Those since the last call. Other invariants allow no outage of the only control plane. */
  async function newLosses(): Promise<string[]> {
    const { invariants } = await lab.engine.lab.monitor.judgement();
    const found = invariants.find(({ invariant }) => invariant === 'I9')!.violations.slice(reported);
    reported += found.length;
    return found.map(({ what }) => what);
  }

  async function runObjectStore(): Promise<void> {
    const config = new KubeConfig();
    config.loadFromString(await lab.engine.lab.parts.kubernetes.adminKubeconfig());
    const [labels, path] = [{ app: 'objects' }, '/var/lib/objects'];
    const spec = {
      tolerations: [{ operator: 'Exists' }],
      volumes: [{ name: 'data', hostPath: { path } }],
      containers: [{ name: 'main', image: 'objects', volumeMounts: [{ name: 'data', mountPath: '/data' }] }],
    };
    const template = { metadata: { labels, annotations: { [KEEPS_DATA_IN]: path } }, spec };
    const body = { metadata: { name: 'objects' }, spec: { selector: { matchLabels: labels }, template } };
    await config.makeApiClient(AppsV1Api).createNamespacedDaemonSet({ namespace: 'default', body });
    const core = await coreApi(lab.engine);
    for (let left = 600; ; left -= 1) {
      const { items } = await core.listNamespacedPod({ namespace: 'default', labelSelector: 'app=objects' });
      if (items.filter(({ status }) => status?.phase === 'Running').length === lab.spec.nodes.length) return;
      assert.ok(left > 0, 'the object store does not run on every node');
      await sleep(200);
    }
  }

  before(async () => {
    lab = await HandmadeLab.start(246, inLab({ ...PUBLIC_CLUSTERS.linstor, talos: 'v1.12.4' }));
    await lab.adopt(0, '--linstor-url', lab.engine.lab.world.network.linstorUrl);
    await lab.proxOps(0, 'up');
    lab.watch();
  });
  after(() => lab?.engine.close());

  it("keeps a DaemonSet's files and a snapshot through a minor release", async () => {
    const { name, vmid } = lab.spec.nodes[0];
    const { proxmox } = lab.engine.lab.parts;
    await runObjectStore();
    await proxmox.console.run(['qm', 'snapshot', String(vmid), 'before-upgrade']);
    await lab.proxOps(0, 'release', 'v1.13.0');
    await lab.proxOps(0, 'roll', '--yes', '--nodes', name, ...QUICK);
    assert.deepEqual(await newLosses(), []);
    await proxmox.console.run(['qm', 'delsnapshot', String(vmid), 'before-upgrade']);
  });

  it('keeps a data disk that its VM owns through destroy', async () => {
    lab.engine.lab.monitor.disarm();
    await lab.proxOps(0, 'destroy', '--yes');
    assert.deepEqual(await newLosses(), []);
  });
});
