import assert from 'node:assert/strict';
import { LastCopyRule } from '../../../lab/monitor/last-copies.js';
import { KEEPS_DATA_IN, WrittenData } from '../../../lab/monitor/written-data.js';

describe('safety monitor, I9: where pods have written', () => {
  const NOW = { at: 0, seq: 0 };
  let reports: string[];
  let rule: LastCopyRule;
  let written: WrittenData;
  const runs = (nodeName: string, source: object) =>
    written.onPod({
      metadata: { namespace: 'home', name: 'export-1' },
      spec: {
        nodeName,
        volumes: [{ name: 'v', ...source }],
        containers: [{ name: 'c', volumeMounts: [{ name: 'v', mountPath: '/v' }] }],
      },
      status: { phase: 'Running' },
    });

  beforeEach(() => {
    reports = [];
    rule = new LastCopyRule({ node: () => true } as never, (_, what) => void reports.push(what));
    written = new WrittenData((key, copy) => rule.onCopy(key, copy, NOW, true));
  });

  it('reports the loss of a local volume, although its pod has started again on another node', () => {
    const source = { persistentVolumeClaim: { claimName: 'albums' } };
    runs('w1', source);
    written.onVolume({
      spec: { claimRef: { namespace: 'home', name: 'albums' }, local: { path: '/var/albums' } },
      status: { phase: 'Bound' },
    });
    runs('w2', source);
    for (const node of ['w3', 'w1']) rule.vmDeleted(node, NOW, true);
    assert.deepEqual(reports, ['the VM of w1 was deleted with the last copy of volume home/albums']);
  });

  it("reports the directory in which a test's DaemonSet keeps data, also if it looks like an agent", () => {
    const volumes = ['/var/log/audit', '/proc', '/var/cache'].map((path) => ({ name: path, hostPath: { path } }));
    const ownerReferences = [{ kind: 'DaemonSet', name: 'audit', apiVersion: 'apps/v1', uid: '' }];
    const annotations = { [KEEPS_DATA_IN]: '/var/log/audit' };
    for (const nodeName of ['w1', 'w2'])
      written.onPod({
        metadata: { namespace: 'home', name: `audit-${nodeName}`, ownerReferences, annotations },
        spec: { nodeName, volumes, containers: [] },
        status: { phase: 'Running' },
      });
    rule.vmDeleted('w1', NOW, true, true);
    assert.deepEqual(reports, ['the VM of w1 was deleted with the last copy of volume home:/var/log/audit']);
  });

  it('reports the loss of a directory until its workload is deleted', () => {
    for (const node of ['w1', 'w2'])
      for (const path of ['/var/exports', '/var/log']) runs(node, { hostPath: { path } });
    rule.vmDeleted('w1', NOW, true);
    written.workloadGone('home/export');
    rule.vmDeleted('w2', NOW, true);
    assert.deepEqual(reports, ['the VM of w1 was deleted with the last copy of volume home:/var/exports']);
  });
});
