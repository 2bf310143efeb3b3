import assert from 'node:assert/strict';
import type { EtcdView } from '@prox-ops/operations/cluster/etcdView';
import { etcdPathFindings } from '../../../driver/plan/rules/etcdPath';
import type { PlannedNode } from '../../../driver/plan/rollPlan';
import { production } from '../../support/stack-files';

const TOO_OLD = ['blocker', 'etcd-too-old'];
const [OLD, NEW] = ['v1.13.9', 'v1.14.8'];

/** @param versions of the members k8s-ctrl-1 and on; undefined for one that is down. */
function found(
  versions: (string | undefined)[],
  action: PlannedNode['action'],
  releases: Record<string, string>,
  config = production(),
) {
  const members = versions.map((version, index) => ({ id: `${index}`, hostname: `k8s-ctrl-${index + 1}`, version }));
  const storageVersion = versions.every((version) => version === '3.7') ? '3.7' : '3.6';
  const live = new Map(
    members.filter(({ version }) => version).map(({ id, version }) => [id, { status: { version, storageVersion } }]),
  );
  const nodes = Object.entries(releases).map(([name, to]) => ({ name: `k8s-${name}`, action, to }));
  return etcdPathFindings({ members, live } as unknown as EtcdView, config, nodes).flatMap(
    ({ severity, code, node }) => [severity, code, node],
  );
}

describe('a rollout across minor versions of etcd', () => {
  it('warns at the last old control plane', () => {
    const all = { 'ctrl-1': NEW, 'ctrl-2': NEW, 'ctrl-3': NEW, 'work-1': NEW };
    assert.deepEqual(found(['3.6', '3.6', '3.6'], 'replace', all), ['warning', 'etcd-no-way-back', 'k8s-ctrl-3']);
    assert.deepEqual(found(['3.6'], 'upgrade', { 'ctrl-1': NEW }), ['warning', 'etcd-no-way-back', 'k8s-ctrl-1']);
  });

  it('advises only a trial that the planner allows', () => {
    const view = {
      members: [{ id: '0', hostname: 'k8s-ctrl-1' }],
      live: new Map([['0', { status: { version: '3.6', storageVersion: '3.6' } }]]),
    };
    const advice = (names: string[], kubernetes = 'v1.35.4') => {
      const differences = [
        { kind: 'talos', from: OLD, to: NEW } as const,
        { kind: 'kubernetes', from: 'v1.35.3', to: kubernetes } as const,
      ];
      const nodes = names.map((name) => ({
        name: `k8s-${name}`,
        action: 'upgrade' as const,
        from: OLD,
        to: NEW,
        differences,
      }));
      return etcdPathFindings(view as unknown as EtcdView, production(), nodes)[0]?.next?.command?.join(' ');
    };
    assert.equal(advice(['ctrl-1', 'work-1']), 'prox-ops roll --nodes k8s-work-1');
    assert.equal(advice(['ctrl-1', 'work-1'], 'v1.36.3'), `prox-ops release ${NEW} --kubernetes v1.35.3`);
    assert.equal(advice(['ctrl-1']), undefined);
  });

  it('can be rolled back while an old member is left, even one that is down', () => {
    for (const last of ['3.6', undefined])
      assert.deepEqual(found(['3.7', '3.7', last], 'roll back', { 'ctrl-1': OLD }), []);
  });

  it('can only be rolled back for workers after that', () => {
    for (const versions of [['3.7'], ['3.7', '3.7', '3.7']])
      assert.deepEqual(found(versions, 'roll back', { 'ctrl-1': OLD, 'work-1': OLD }), [...TOO_OLD, 'k8s-ctrl-1']);
  });

  it('keeps the last old control plane on its release only as long as it is a member', () => {
    assert.deepEqual(found(['3.7', '3.7', '3.6'], 'finish', { 'ctrl-3': OLD }), []);
    assert.deepEqual(found(['3.7', '3.7', '3.6'], 'replace', { 'ctrl-3': OLD }), [...TOO_OLD, 'k8s-ctrl-3']);
    assert.deepEqual(found(['3.7', '3.7'], 'finish', { 'ctrl-3': OLD }), [...TOO_OLD, 'k8s-ctrl-3']);
  });

  it('does not take place with a patched etcd image', () => {
    const config = production();
    config.talos.patches.controlplane = [{ cluster: { etcd: { image: 'mirror.example/etcd:v3.6.12@sha256:0a' } } }];
    assert.deepEqual(found(['3.6'], 'upgrade', { 'ctrl-1': NEW }, config), []);
  });
});
