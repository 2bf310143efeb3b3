import assert from 'node:assert/strict';
import { findProblems } from '../../../operations/src/guards/findProblems';
import { listsOf, takeClusterSnapshot } from '../../../operations/src/preflight/snapshot';
import type { BlockerCode } from '../../../operations/src/runtime/findings/findingCodes';
import { LivedIn } from '../storage/livedIn';
import { assertBlocks, blockers, change } from '../support/preflight';
import { addressOf, type World } from '../support/world';
import { causesOf } from '../../../operations/src/diagnosis/causes';
import { listedMembers } from '../../../operations/src/diagnosis/facts';
import { readFacts } from '../../../operations/src/diagnosis/readFacts';
import { ClusterView } from '../../../operations/src/cluster/view';
import { viewWith } from '../support/view';

const edit = ({ kubernetes }: World, more: object): unknown =>
  kubernetes.put('/api/v1/nodes/w2', { ...kubernetes.at('/api/v1/nodes/w2'), ...more });

const OUR_MARK = { metadata: { annotations: { 'prox-ops.io/cordoned-by': 'run-0' } } };

function unlist({ linstor, kubernetes }: World): void {
  linstor.unregister('w1');
  kubernetes.put('/apis/piraeus.io/v1/linstorsatellites/w1', {});
}

const BROKEN: [what: string, code: BlockerCode, arrange: (world: World) => unknown][] = [
  ['a node that is not Ready', 'node-unhealthy', (world) => world.ready('w2', false)],
  ['a cordon', 'cordoned-by-others', (world) => edit(world, { spec: { unschedulable: true } })],
  ['our mark on a node that was uncordoned by hand', 'cordon-left-over', (world) => edit(world, OUR_MARK)],
  ['a silent etcd member', 'etcd-member-unhealthy', (world) => (world.machine('c2').reachable = false)],
  ['an etcd learner', 'etcd-member-unhealthy', (world) => (world.machine('c2').member!.learner = true)],
  ['an API server that is not ready', 'api-server-down', (world) => (world.machine('c2').apiTrouble = 'etcd failed')],
  ['a faulty replica', 'linstor-faulty', ({ linstor }) => linstor.replica('pvc-1', 'w2', 1, { flags: ['INACTIVE'] })],
  [
    'an offline satellite',
    'linstor-satellite-unready',
    ({ linstor }) => (linstor.replica('pvc-1', 'w2'), (linstor.find('w2').connection_status = 'OFFLINE')),
  ],
  ['a satellite that LINSTOR does not list', 'linstor-mismatch', unlist],
];

describe('the plan and the first step of a node', () => {
  for (const [what, code, arrange] of BROKEN)
    it(`both stop at ${what}, with the same remedy`, async () => {
      const home = new LivedIn();
      arrange(home.world);
      const { session, settings, access } = await home.context();
      const snapshot = await takeClusterSnapshot(new ClusterView(session, access.controlPlanes), settings, 0);
      const lists = listsOf(snapshot);
      const causes = causesOf(
        await readFacts(viewWith(session), { members: listedMembers(lists), leaseNamespace: '' }, lists),
      );
      const request = { changes: [change(home.world, 'w1')], prepare: [], settings };
      const planned = findProblems({ ...snapshot, causes }, request, access.controlPlanes).findings.filter(
        ({ severity }) => severity === 'blocker',
      );
      assertBlocks(planned, code);
      await assert.rejects(home.firstStep(), ({ message }: Error) =>
        planned.every((one) => message.includes(one.message) && message.includes(one.next?.text ?? '')),
      );
    });

  it('block the replacement of the only control plane in a CI job, but not its upgrade in place', async () => {
    const home = new LivedIn();
    for (const name of ['c2', 'c3']) home.world.machine(name).remove();
    const { session, settings } = await home.context();
    const only = [addressOf('c1')];
    const snapshot = await takeClusterSnapshot(new ClusterView(session, only), settings, 0);
    const blocked = (temporaryHost?: string, how = {}): string[] => {
      const request = { changes: [change(home.world, 'c1', how)], prepare: [], settings };
      return blockers(findProblems({ ...snapshot, temporaryHost }, request, only).findings);
    };
    assert.match(blocked('a CI job').join('\n'), /^etcd etcd: etcd-member-needed: .*a CI job.*$/);
    assert.deepEqual([...blocked(), ...blocked('a CI job', { action: 'upgrade' })], []);
  });
});
