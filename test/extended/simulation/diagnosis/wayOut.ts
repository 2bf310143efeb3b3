import assert from 'node:assert/strict';
import { ProxmoxHistory } from '../../../simulation/histories/proxmoxHistory';
import { CURES, restore } from './byHand';
import { assertNoCircle } from './circles';
import { PastingOwner } from './pastingOwner';
import { type Trouble, TROUBLES } from './troubles';

const STORAGES = { system: 'ceph', data: 'local-lvm' };
const WORKERS = ['w1', 'w2', 'w3'];

/** Which nodes have the trouble, by the number of control planes. */
const EXTENTS = {
  three: {
    'a worker': ['w2'],
    'a control plane': ['c2'],
    'two control planes': ['c1', 'c2'],
    'all nodes': ['c1', 'c2', 'c3', ...WORKERS],
  },
  one: { 'a worker': ['w2'], 'the control plane': ['c1'], 'all nodes': ['c1', ...WORKERS] },
};

type Arrange = (owner: PastingOwner) => ReturnType<Trouble['make']>;

async function followAdvice(size: string, arrange: Arrange, says?: RegExp): Promise<void> {
  const site = await ProxmoxHistory.start(STORAGES, undefined, size === 'one');
  const owner = new PastingOwner(site);
  await owner.backUp();
  const end = await arrange(owner);
  if (says && end) owner.cure = { says, end };
  await assertNoCircle(site);
  await owner.followAdvice();
  assert.notDeepEqual(owner.story, [], 'status has not noticed it');
}

/** The gate runs the cases of a single worker, and those in which the whole cluster has lost its disks or its release. */
const IN_GATE = /three: .* on a worker|etcd lost|a restore of all|does not boot on (a|the) control plane/;

export function testWaysOut(isGate: boolean): void {
  for (const [size, extents] of Object.entries(EXTENTS))
    describe(`I18: the printed advice leads to a whole cluster, with ${size} control plane${size === 'one' ? '' : 's'}`, function () {
      this.timeout(120_000);
      const after = (what: string, arrange: Arrange, says?: RegExp): void => {
        if (IN_GATE.test(`${size}: ${what}`) === isGate) it(`after ${what}`, () => followAdvice(size, arrange, says));
      };

      for (const [kind, { node, ofControlPlanes, make }] of Object.entries(TROUBLES)) {
        if (node === undefined) after(kind, ({ site }) => make(site, []), CURES[kind]);
        for (const [extent, nodes] of node === undefined ? [] : Object.entries(extents))
          if (!ofControlPlanes || extent !== 'a worker')
            after(`${kind} on ${extent}`, ({ site }) => make(site, nodes), CURES[kind]);
      }

      for (const [extent, nodes] of Object.entries(extents))
        after(`a restore of ${extent} from Proxmox's backup`, (owner) =>
          owner.site.inProxmox(() => restore(owner, nodes)),
        );
    });
}
