import assert from 'node:assert/strict';
import type { Finding } from '@prox-ops/operations/runtime/findings/finding';
import { commandAfter } from '@prox-ops/operations/runtime/findings/ways';
import { byCause } from '../../../driver/run/findingGroups';
import { blockerLines, findingLines, preflightLine } from '../../../driver/show/findings';
import { admitting, claiming, HOST, LivedIn } from '../../operations/storage/livedIn';
import { deploy } from '../../operations/support/controllers';
import { KEEPS_DISK, type ChangeFields } from '../../operations/support/preflight';

describe('the findings that a person reads', () => {
  let home: LivedIn;

  beforeEach(() => void (home = new LivedIn()));

  const shown = async (nodes = ['w1'], how: ChangeFields = {}): Promise<string[]> =>
    byCause(await home.findings(nodes, how)).flatMap(findingLines);

  it('say once that an application with a volume on the data disk will be down', async () => {
    home.world.machine('w1').userVolumes = ['data'];
    home.volume('notes', { local: { path: '/var/mnt/data/notes' }, ...admitting('w1') });
    deploy(home.world, 'Deployment', 'notes', ['w1'], claiming('notes'));
    const text = (await shown(['w1'], KEEPS_DISK)).join('\n');
    assert.match(text, /^ {2}! Deployment default\/notes .*down .*w1 .*claim notes.*$/);
  });

  it('name what keeps a pod off each other worker, but neither the drained node nor control planes', async () => {
    const node = (name: string) => home.world.kubernetes.at(`/api/v1/nodes/${name}`);
    node('w2').spec = { taints: [{ key: 'gpu', effect: 'NoSchedule' }] };
    const matchExpressions = [{ key: HOST, operator: 'NotIn', values: ['w3'] }];
    const required = { nodeSelectorTerms: [{ matchExpressions }] };
    const affinity = { nodeAffinity: { requiredDuringSchedulingIgnoredDuringExecution: required } };
    deploy(home.world, 'Deployment', 'web', ['w1'], { affinity });
    const text = (await shown()).join('\n');
    assert.match(text, /^ {2}! Deployment default\/web .*taint gpu:NoSchedule on w2.*affinity excludes w3\.$/);
    assert.deepEqual(text.match(/\b[cw]\d\b/g), ['w1', 'w2', 'w3']);
  });

  it('have one cause once for all nodes, and count it once', async () => {
    const blockers = await home.findings(['w1', 'w2', 'w3'], { cpuType: 'kvm64' });
    assert.equal(blockers.length, 3);
    const text = blockerLines('The rollout', blockers).join('\n');
    assert.match(text, /^The rollout .* 1 problem:\n {2}✗ w1 .*kvm64.* w2 and w3\.\n {4}.*proxmox\.cpuType.*$/);
    assert.equal(preflightLine({ blockers, warnings: [] }), 'preflight: 1 blocker, no warnings');
  });

  it('report a silent etcd member once, with a command that names it', async () => {
    home.world.machine('c2').reachable = false;
    assert.match((await shown()).join('\n'), /^ {2}✗ .*etcd member c2 .*10\.0\.0\.2[^✗]*\bc2\b[^✗]*$/);
  });

  const gone = (node: string): Finding => ({
    ...{ severity: 'blocker', topic: 'proxmox', node, object: 'VM', message: `${node} has no VM.` },
    next: commandAfter('Recreate it', 'roll', '--replace', node),
  });

  const stuck = (pod: string, more: Partial<Finding> = {}): Finding => ({
    ...{ code: 'pod-not-evictable', severity: 'blocker', topic: 'pod', object: pod, message: `${pod} cannot leave.` },
    next: { text: 'Delete the pod.' },
    ...more,
  });

  it('print a way out once for all findings of a rule, however they are worded', () => {
    const other = stuck('b', { code: 'pod-stuck-terminating' });
    assert.deepEqual(byCause([stuck('a'), other, stuck('c')]).flatMap(findingLines), [
      ...['  ✗ a cannot leave.', '  ✗ c cannot leave.', '    Delete the pod.'],
      ...['  ✗ b cannot leave.', '    Delete the pod.'],
    ]);
  });

  it('keep findings apart that have the same words, but another way out', () => {
    const findings = [stuck('a'), stuck('a', { next: { text: 'Wait.' } })];
    assert.deepEqual(
      byCause(findings).map(({ next }) => next?.text),
      ['Delete the pod.', 'Wait.'],
    );
  });

  it('keep the command of each node that has the same cause', () => {
    const findings = ['w1', 'w10'].map(gone);
    assert.deepEqual(byCause(findings).flatMap(findingLines), [
      '  ✗ w1 has no VM. The same applies to w10.',
      '    Recreate it: npx prox-ops roll --replace w1',
      '    Recreate it: npx prox-ops roll --replace w10',
    ]);
  });

  it('name the node and the object of a finding that an earlier release has logged without a sentence', () => {
    assert.equal(
      findingLines({ severity: 'blocker', node: 'w1', object: 'VM', expected: 'a VM', found: 'none' })[0],
      '  ✗ w1: VM: expected a VM; found none',
    );
  });
});
