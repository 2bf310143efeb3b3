import assert from 'node:assert/strict';
import { podsCheck } from '../../../operations/src/checks/pods';
import { roundWith } from '../checks/context';

function staticPod(name: string, version: string, { ready = true, started = true } = {}) {
  const annotations = { 'kubernetes.io/config.mirror': 'x' };
  return {
    metadata: { name, namespace: 'kube-system', annotations, ownerReferences: [{ kind: 'Node', name: version }] },
    spec: { containers: [{ image: `registry.k8s.io/${name}:${version}` }] },
    status: { conditions: [{ type: 'Ready', status: ready ? 'True' : 'False' }], containerStatuses: [{ started }] },
  };
}

describe('a new scheduler that is not Ready', () => {
  const waiting = staticPod('kube-scheduler', 'v1.34.3', { ready: false });
  const others = (version: string) => [staticPod('kube-apiserver', version), staticPod('kube-scheduler', version)];
  const cases: [string, string, object[]][] = [
    ['pass', 'while a control plane has the previous minor version', [waiting, ...others('v1.33.4')]],
    ['fail', 'once all have its minor version', [waiting, ...others('v1.34.1')]],
    ['fail', 'if no older scheduler does its work', [waiting, staticPod('kube-apiserver', 'v1.33.4')]],
    [
      'fail',
      'if it does not start',
      [staticPod('kube-scheduler', 'v1.34.3', { ready: false, started: false }), ...others('v1.33.4')],
    ],
  ];

  for (const [outcome, when, pods] of cases)
    it(`lets the health check ${outcome} ${when}`, async () => {
      assert.equal((await podsCheck.run(roundWith(pods, 0))).outcome, outcome);
    });
});
