import { controlPlanesOnDifferentHosts, oddControlPlanes } from '../../policies/controlPlanes';
import { UNKNOWN } from '../support/policies';
import { testPolicy } from '../support/policy-cases';
import { cluster, withProps } from '../support/policy-cluster';
import { savedVariables } from '../support/variables';
import { runEnvironment } from '@prox-ops/operations/runtime/contract/runContext';

const without = (node: string) => cluster().filter(({ name }) => name !== `${node}-vm`);
const tags = (role: string) => ({ tags: ['prox-ops', role] });

describe('policies/controlPlanes', () => {
  testPolicy(oddControlPlanes, ({ passes, fails, cannotRun }) => {
    passes('three control planes', cluster);
    passes('a stack without nodes', () => []);
    fails('two control planes', () => without('k8s-ctrl-3'), /have 2 control planes/);
    fails('four control planes', () => withProps(cluster(), 'k8s-work-1-vm', tags('controlplane')), /have 4 control/);
    fails('no control plane', () => cluster().filter(({ name }) => !name.startsWith('k8s-ctrl')), /have 0 control/);
    cannotRun(
      'the tags of one node',
      () => withProps(without('k8s-ctrl-3'), 'k8s-ctrl-2-vm', { tags: UNKNOWN.list }),
      /tags/,
    );
  });

  testPolicy(controlPlanesOnDifferentHosts, ({ passes, fails, cannotRun }) => {
    const moved = (host: string) => withProps(cluster(), 'k8s-ctrl-2-vm', { nodeName: host });
    passes('control planes on three hosts', cluster);
    passes('a worker on the host of a control plane', () =>
      withProps(cluster(), 'k8s-work-1-vm', { nodeName: 'baldar' }),
    );
    fails('two control planes on one host', () => moved('baldar'), /k8s-ctrl-1, k8s-ctrl-2: .* baldar.* 4 hosts.* 1\./);
    cannotRun('the host of one control plane', () => moved(UNKNOWN.text), /nodeName/);

    describe('after Proxmox has lost hosts', () => {
      let restore: () => void;
      beforeEach(() => {
        restore = savedVariables();
        Object.assign(process.env, runEnvironment({ found: { removedHosts: ['heimdall', 'thor'] } }));
      });
      afterEach(() => restore());

      passes('two control planes on one of the two that are left', () => moved('baldar'));
    });
  });
});
