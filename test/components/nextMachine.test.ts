import assert from 'node:assert/strict';
import { describeNextMachine } from '../../components/nextMachine';
import { planCluster } from '../../config/plan';
import { configuration } from './support/recording';

describe('the next machine that the program describes for a direct pulumi up', () => {
  const files = [{ op: 'create', path: '/etc/motd', content: 'hello' }];
  const config = configuration((raw) => {
    Object.assign(raw['cluster'] as object, { nameservers: ['10.20.67.53'] });
    Object.assign((raw['nodes'] as Record<string, object>)['k8s-work-1']!, { patches: [{ machine: { files } }] });
  });
  const [patched, other] = ['k8s-work-1', 'k8s-work-2'].map((name) => {
    const node = planCluster(config).nodes.find((one) => one.name === name)!;
    return { node, ...describeNextMachine(config, node) };
  });

  it('has the certain failures of only its node', () => {
    assert.match(patched!.failures.map(({ message }) => message).join(), /k8s-work-1/);
    assert.deepEqual(other!.failures, []);
  });

  it('has the memory, the name server and the privileges of its VM', () => {
    const { node, memory, bootNeeds, privileges } = other!;
    assert.equal(memory, node.hardware.memory);
    const names = bootNeeds.find(({ what }) => what === 'names');
    assert.deepEqual([names?.servers, names?.nodes], [[{ host: '10.20.67.53', port: 53 }], [node.name]]);
    const paths = new Set(privileges.map(({ path }) => path));
    assert.deepEqual(
      [node, patched!.node].map(({ vmId }) => paths.has(`/vms/${vmId}`)),
      [true, false],
    );
    assert.equal(privileges.filter(({ privilege }) => privilege === 'VM.Clone').length, 1);
  });
});
