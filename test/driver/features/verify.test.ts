import assert from 'node:assert/strict';
import type { NodeDifference } from '@prox-ops/operations/runtime/findings/difference';
import type { CheckRound } from '@prox-ops/operations/cluster/check';
import { plannedOptions } from '@prox-ops/operations/vmOptions/vmOptions';
import { nextVm } from '../../../config/machines/vmHardware';
import { planCluster, targetOf } from '../../../config/plan';
import { comparedChecks } from '../../../driver/features/verify/machines';
import { findManualChanges } from '../../../driver/plan/drift/manualChanges';
import type { Sides } from '../../../driver/plan/drift/sides';
import { production } from '../../support/stack-files';

const NODE = 'k8s-work-1';
const config = production();

describe('verify: the checks that show the comparison', () => {
  let sides: Map<string, Sides>;
  let own: Sides;

  beforeEach(() => {
    const all = planCluster(config).nodes.map((wanted): [string, Sides] => {
      const [vm, { talos, kubernetes }] = [{ ...nextVm(config, wanted) }, wanted.release];
      const release = { talos, kubernetes, schematic: 'abc' };
      const recorded = { node: targetOf(wanted), release, taints: [], vm, configuration: undefined };
      const live = { talos, kubelet: kubernetes, image: { id: 'abc' }, options: plannedOptions(vm) };
      return [wanted.name, { wanted, recorded, live, isOut: false }];
    });
    sides = new Map(all);
    own = sides.get(NODE)!;
  });

  /** @returns the ids of the checks that fail. Each of them must name the node. */
  async function failing(edits: NodeDifference[] = [], unread: string[] = []): Promise<string[]> {
    const sources = { config, encrypted: [], others: [], ofImage: undefined, next: undefined };
    const manualChanges = [...sides.values()].flatMap((one) => findManualChanges(sources, one));
    let comparisons = 0;
    const checks = comparedChecks(
      config,
      () => (comparisons++, Promise.resolve({ sides, edits, manualChanges, unread })),
    );
    const failed: string[] = [];
    for (const { id, run } of Object.values(checks)) {
      const result = await run({} as CheckRound);
      if (result.outcome !== 'fail') continue;
      assert.ok(result.found.includes(NODE), result.found);
      failed.push(id);
    }
    assert.equal(comparisons, 1);
    return failed;
  }

  it('pass if nothing differs', async () => {
    assert.deepEqual(await failing(), []);
  });

  it('show each difference in the check of its subject', async () => {
    const edit = (of: NodeDifference['of'], setting: string): NodeDifference[] => [
      { node: NODE, of, setting, found: 'a', wanted: 'b' } as const,
    ];
    assert.deepEqual(await failing(edit('release', 'kubelet')), ['versions', 'stack-file']);
    assert.deepEqual(await failing(edit('image', 'schematic')), ['images', 'stack-file']);
    assert.deepEqual(await failing(edit('hardware', 'memory')), ['stack-file']);
  });

  for (const [what, change] of Object.entries({
    'another VLAN': (net0: object) => ({ net0: { ...net0, tag: '7' } }),
    'another bridge': (net0: object) => ({ net0: { ...net0, bridge: 'vmbr9' } }),
    'an additional NIC': () => ({ net7: { model: 'virtio', macaddr: 'BC:24:11:00:00:07', bridge: 'vmbr9' } }),
  }))
    it(`find ${what} that was set in Proxmox`, async () => {
      own.live.options = { ...own.live.options, ...change(own.live.options?.['net0'] ?? {}) };
      assert.deepEqual(await failing(), ['vlans', 'stack-file']);
    });

  it('fail for a machine that does not answer, although Kubernetes has its versions', async () => {
    own.live.image = { trouble: 'connection refused' };
    assert.deepEqual(await failing([], [NODE]), ['versions', 'images', 'stack-file']);
  });

  it('do not pass a node that is out of service, or has never joined', async () => {
    own.isOut = true;
    assert.deepEqual(await failing(), ['versions', 'images', 'vlans']);
    sides.delete(NODE);
    assert.deepEqual(await failing(), ['versions', 'images', 'vlans']);
  });
});
