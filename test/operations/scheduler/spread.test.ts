import assert from 'node:assert/strict';
import type { Node, Pod } from '../../../operations/src/clients/kubernetesObjects';
import { Scene } from '../../../operations/src/scheduler/scene';
import { spreadTooFar } from '../../../operations/src/scheduler/spread';

describe('a spread constraint with an empty selector', () => {
  function verdict(kubeletVersion: string): string | undefined {
    const nodes = ['full', 'empty'].map(
      (name) =>
        ({ metadata: { name, labels: { host: name } }, status: { nodeInfo: { kubeletVersion } } }) as unknown as Node,
    );
    const constraint = { maxSkew: 1, topologyKey: 'host', whenUnsatisfiable: 'DoNotSchedule', labelSelector: {} };
    const pod = (name: string, spec: object) => ({ metadata: { name, namespace: 'a' }, spec }) as Pod;
    const none = { namespaces: [], claims: [], volumes: [], classes: [], csiNodes: [] };
    const scene = new Scene({ ...none, nodes, pods: [pod('other', { nodeName: 'full' })] });
    return spreadTooFar(pod('new', { topologySpreadConstraints: [constraint] }), nodes[0]!, scene);
  }

  it('counts no pod up to Kubernetes 1.37', () => assert.equal(verdict('v1.37.4'), undefined));
  it('counts all pods of its namespace since 1.38', () => assert.match(verdict('v1.38.0') ?? '', /maxSkew 1/));
});
