import assert from 'node:assert/strict';
import { mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Inspection } from '../../../driver/features/inspect/inspect';
import { writeDriverKubeconfig } from '../../support/driver-identity';
import type { Finished } from '../../support/engine-lab';
import type { HandmadeLab } from '../../support/handmade-lab';
import { REPOSITORY } from '../../support/stack-files';

const WORKLOADS = `
apiVersion: apps/v1
kind: Deployment
metadata: { name: photos, namespace: default }
spec:
  selector: { matchLabels: { app: photos } }
  template:
    metadata: { labels: { app: photos } }
    spec:
      nodeSelector: { kubernetes.io/hostname: work-00 }
      containers: [{ name: app, image: photos, volumeMounts: [{ name: data, mountPath: /data }] }]
      volumes: [{ name: data, persistentVolumeClaim: { claimName: photos } }]
---
apiVersion: v1
kind: PersistentVolume
metadata: { name: photos }
spec: { capacity: { storage: 1Gi }, accessModes: [ReadWriteOnce], hostPath: { path: /var/photos } }
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: { name: photos, namespace: default }
spec: { storageClassName: '', volumeName: photos, accessModes: [ReadWriteOnce], resources: { requests: { storage: 1Gi } } }
`;

/** Fails when the command loads a module of Pulumi. */
const WITHOUT_PULUMI = `process.on('exit', () => {
  const found = Object.keys(require.cache).find((path) => /@pulumi|pulumi-proxmoxve/.test(path));
  if (found) { console.error('loaded', found); process.exitCode = 99; }
});`;

/** Needs ctrl-00 and work-00 with Talos 1.12. Removes its workloads and its namespace again. */
export function testInspect(lab: HandmadeLab): void {
  describe('prox-ops inspect before the adoption', () => {
    const path = (name: string): string => join(lab.folder, name);

    async function kubectl(...args: string[]): Promise<void> {
      const { code, output } = await lab.engine.runWith({ KUBECONFIG: path('admin') }, 'kubectl', ...args);
      assert.equal(code, 0, output);
    }

    /** Runs in an empty folder, which must stay empty. */
    async function inspect(kubeconfig: string, ...args: string[]): Promise<Finished> {
      const command = [process.execPath, '-r', path('hook.js'), join(REPOSITORY, 'driver/bin/prox-ops.js'), 'inspect'];
      const run = await lab.engine.runWith(
        { KUBECONFIG: path(kubeconfig) },
        'env',
        '-C',
        path('empty'),
        ...command,
        ...args,
      );
      assert.deepEqual(readdirSync(path('empty')), []);
      return run;
    }

    before(async () => {
      mkdirSync(path('empty'));
      writeFileSync(path('hook.js'), WITHOUT_PULUMI);
      writeFileSync(path('workloads.yaml'), WORKLOADS);
      const { address } = lab.spec.nodes[0];
      await lab.talosctl('kubeconfig', path('admin'), '-e', address, '-n', address);
      await kubectl('apply', '-f', path('workloads.yaml'));
      await kubectl('wait', '--for=condition=Available', '--timeout=5m', 'deployment/photos');
    });
    after(async () => {
      await kubectl('delete', '--timeout=5m', '-f', path('workloads.yaml'));
      await kubectl('delete', '--timeout=5m', '--ignore-not-found', 'namespace', 'prox-ops');
    });

    it('shows what is at risk, sends only reads and dry runs, and loads no Pulumi', async () => {
      const { length } = lab.writes();
      const { code, stdout, output } = await inspect('admin');
      assert.equal(code, 0, output);
      assert.match(stdout, /in place keeps this data\):\n +✗ default\/photos, used by Deployment default\/photos/);
      assert.match(stdout, /Until ctrl-00 is back.*\n +! the Kubernetes API/);
      assert.match(stdout, /Until work-00 is back.*\n +! Deployment default\/photos/);
      assert.match(stdout, /In place: +nothing blocks it\.\n +Replacement: blocked by 1 problem\./);
      const writes = lab.writes().slice(length);
      assert.ok(writes.some((line) => line.includes('/eviction')));
      assert.deepEqual(
        writes.filter((line) => !/^kubernetes create \S+\?dryRun=All$/.test(line)),
        [],
      );
    });

    it('finds the same with a kubeconfig that may only read', async () => {
      await kubectl('create', 'namespace', 'prox-ops');
      await kubectl('create', 'serviceaccount', 'prox-ops', '-n', 'prox-ops');
      await writeDriverKubeconfig(lab.engine, path('reader'));
      const refused = await inspect('reader');
      assert.equal(refused.code, 1, refused.output);
      assert.match(refused.output, /this kubeconfig may not list nodes/);

      await kubectl('create', 'clusterrole', 'reader', '--verb=get,list', '--resource=*.*');
      await kubectl(
        'create',
        'clusterrolebinding',
        'reader',
        '--clusterrole=reader',
        '--serviceaccount=prox-ops:prox-ops',
      );
      const { code, stdout, output } = await inspect('reader', '--json');
      assert.equal(code, 0, output);
      const { replacement, notChecked } = JSON.parse(stdout) as Inspection;
      assert.deepEqual(
        replacement.lost.map(({ name }) => name),
        ['default/photos'],
      );
      assert.ok(notChecked.some(({ why }) => why.includes('may not send the dry runs')));
    });

    it('exits with 2 if a release would be skipped', async () => {
      const { code, stdout, output } = await inspect('admin', '--talos', '1.14');
      assert.equal(code, 2, output);
      assert.match(stdout, /v1\.13 first/);
    });
  });
}
