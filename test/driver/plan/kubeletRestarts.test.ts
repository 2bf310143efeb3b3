import assert from 'node:assert/strict';
import { NODE_READY_TYPE } from '../../../driver/engine/state/state';
import { kubeletRestarts as ofPlan } from '../../../driver/plan/rules/kubeletRestarts';
import type { Pod } from '../../../operations/src/clients/kubernetesObjects';
import { of } from '../../operations/support/controllers';
import type { KubernetesPart } from '@prox-ops/operations/runtime/contract/nodeChange';

type Planned = Parameters<typeof ofPlan>[0]['nodes'][number];

const kubeletRestarts = (nodes: Planned[], all: Pod[]) => ofPlan({ nodes }, all);

const PROBED = [{ name: 'main', readinessProbe: {} }];

function pods(kind: string, name: string, nodes: string[], containers: object[] = PROBED): Pod[] {
  const metadata = { ...of(kind, name, name === 'coredns' ? { 'k8s-app': 'kube-dns' } : {}), namespace: 'kube-system' };
  return nodes.map((nodeName, index) => ({
    metadata: { ...metadata, name: `${name}-${index}` },
    spec: { nodeName, containers },
    status: { phase: 'Running', conditions: [{ type: 'Ready', status: 'True' }] },
  })) as Pod[];
}

const setting = (name: string, action: Planned['action'] = 'apply'): Planned => ({
  name: 'w1',
  action,
  differences: [{ kind: 'setting', name, effect: 'at once', because: '' }],
});

describe('a plan that restarts a kubelet without a drain', () => {
  const flag = setting('machine.kubelet.extraArgs');
  const dns = pods('Deployment', 'coredns', ['w1', 'w1']);

  it('names the workloads that have all their pods there, and says how to move one of DNS', () => {
    const [found, ...others] = kubeletRestarts([flag], [...dns, ...pods('StatefulSet', 'photos', ['w1'])]);
    assert.deepEqual(
      [found?.severity, found?.code, found?.node, others],
      ['warning', 'kubelet-restart-pause', 'w1', []],
    );
    assert.match(found?.message ?? '', /kube-system\/coredns.*kube-system\/photos/);
    assert.match(found?.next?.text ?? '', /kubectl delete pod -n kube-system coredns-1$/);
  });

  it('also names them for an update of Kubernetes, but not for that of the control plane', () => {
    const update = (part: KubernetesPart): Planned[] => [{ name: 'w1', action: 'kubernetes', part, differences: [] }];
    assert.equal(kubeletRestarts(update('kubelet'), dns).length, 1);
    assert.deepEqual(kubeletRestarts(update('control plane'), dns), []);
  });

  it('names those of all workers that get another taint, which restart at the same time', () => {
    const after = { taints: [{ key: 'media', effect: 'NoSchedule' }] };
    const changes = ['w1', 'w2'].map((node) => ({ type: NODE_READY_TYPE, node, before: {}, after }));
    const spread = pods('Deployment', 'coredns', ['w1', 'w2']);
    assert.match(ofPlan({ nodes: [], changes }, spread)[0]?.message ?? '', /coredns.*kubelet of w1 and w2/);
    assert.equal(ofPlan({ nodes: [setting('machine.sysctls')], changes }, dns)[0]?.node, 'w1');
    assert.deepEqual(ofPlan({ nodes: [setting('machine.env', 'reboot')], changes }, spread), []);
  });

  it('names no workload with a replica elsewhere, without a readiness probe, or of a DaemonSet', () => {
    const safe = [
      ...pods('Deployment', 'coredns', ['w1', 'w2']),
      ...pods('Deployment', 'shop', ['w1'], [{ name: 'main' }]),
      ...pods('DaemonSet', 'agent', ['w1']),
    ];
    assert.deepEqual(kubeletRestarts([flag], safe), []);
  });

  it('names none for another setting, or if the node is drained first', () => {
    assert.deepEqual(
      kubeletRestarts([setting('machine.sysctls'), setting('machine.kubelet.nodeIP', 'reboot')], dns),
      [],
    );
  });
});
