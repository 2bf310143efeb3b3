import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import type { Evidence } from '../../../../driver/features/orphans/evidence';
import { judgeLeftovers } from '../../../../driver/features/orphans/judge';
import type { OwnedByStack } from '../../../../driver/features/orphans/own';
import { holderTags } from '../../../../operations/src/dataDisk/holder';
import { evidence as nothingBut, file, guest, image, OWN } from '../../../support/orphans';
import { spareVm } from '../../../../operations/src/dataDisk/earlierDisk';
import { ownershipTag } from '@prox-ops/operations/clients/proxmox/ownershipTag';
import { OTHER_OWNER, OWNER } from '../../../support/guests';

const evidence = (more: Partial<Evidence> = {}): Evidence => nothingBut({ images: [image(8001)], ...more });
const verdicts = (found: Evidence, own = OWN) => judgeLeftovers(found, own).map(({ verdict }) => verdict);

describe('orphans: a disk image without an owner', () => {
  it('is listed but never deleted, because another VM may have had the id of a node', () => {
    for (const shared of [true, false]) {
      const [found] = judgeLeftovers(evidence({ images: [image(8001, { shared, size: 40 * 2 ** 30 })] }), OWN);
      assert.deepEqual([found?.verdict, found?.target], ['stale', undefined]);
      assert.match(found?.evidence ?? '', /no guest 8001.*may have had the id 8001/);
    }
  });

  const owners: [string, Partial<Evidence>, OwnedByStack?][] = [
    ['a guest in any list', { guests: new Set([8001]) }],
    ["another guest's configuration", { attached: new Set(['ceph:vm-8001-disk-0']) }],
    ['a linked clone', { bases: new Set(['ceph:vm-8001-disk-0']) }],
    ['a replication or backup job', { jobs: new Set([8001]) }],
    ["the stack's state", {}, { ...OWN, inState: new Set([8001]) }],
    ['a node whose holder is lost', {}, { ...OWN, volumesInState: new Set(['ceph:vm-8001-disk-0']) }],
  ];
  for (const [what, more, own] of owners)
    it(`is not listed if it has an owner: ${what}`, () => {
      assert.deepEqual(verdicts(evidence(more), own), []);
    });

  it('is foreign if the stack does not use its id', () => {
    assert.deepEqual(verdicts(evidence({ images: [image(105)] })), ['foreign']);
  });

  it('is listed once on shared storage, but once per host on local storage', () => {
    const two = (shared: boolean) => ['thor', 'odin'].map((host) => image(8001, { host, shared }));
    assert.deepEqual(verdicts(evidence({ images: two(true) })), ['stale']);
    assert.deepEqual(verdicts(evidence({ images: two(false) })), ['stale', 'stale']);
  });

  it('gets no advice to remove it while a source does not answer', async () => {
    const id = fc.integer({ min: 8000, max: 8004 });
    const sources = fc.record({
      images: fc.array(
        id.map((vmId) => image(vmId)),
        { maxLength: 6 },
      ),
      guests: fc.array(id).map((ids) => new Set(ids)),
      jobs: fc.array(id).map((ids) => new Set(ids)),
      unknown: fc.array(fc.constant('odin: does not answer'), { minLength: 1, maxLength: 2 }),
    });
    await fc.assert(
      fc.property(sources, (found) => {
        assert.equal(verdicts(evidence(found)).includes('stale'), false);
      }),
    );
  });
});

describe('orphans: a snippet', () => {
  const snippet = (name: string) => file(`local:snippets/${name}`, 'snippets');
  const judged = (name: string, more: Partial<Evidence> = {}) =>
    judgeLeftovers(nothingBut({ files: [snippet(name)], ...more }), OWN).map(({ verdict }) => verdict);

  it('is an orphan if its name has a missing VM of the stack or one of its nodes', () => {
    assert.deepEqual(judged('vm-8001-user.yaml'), ['orphan']);
    assert.deepEqual(judged('lab-w1-network.yaml'), ['orphan']);
  });

  it('is not listed if a guest or snapshot on any host uses it', () => {
    assert.deepEqual(judged('vm-8001-user.yaml', { attached: new Set(['local:snippets/vm-8001-user.yaml']) }), []);
  });

  it('is not deleted from shared storage until the operator confirms that no other Proxmox cluster uses it', () => {
    const files = [{ ...snippet('vm-8001-user.yaml'), shared: true }];
    const [found] = judgeLeftovers(nothingBut({ files }), OWN);
    assert.deepEqual([found?.verdict, found?.target], ['stale', undefined]);
    assert.match(found?.remedy ?? '', /prox-ops orphans --delete --exclusive local$/);
  });

  it('is not listed if its VM exists, even if that does not use it', () => {
    assert.deepEqual(judged('vm-8001-user.yaml', { guests: new Set([8001]) }), []);
  });

  for (const name of ['common.yaml', 'w1.yaml', 'lab.yaml', 'lab-w10.yaml', 'vm-9999-user.yaml', 'otherlab-w1.yaml'])
    it(`is never deleted if it does not belong to the stack: ${name}`, () => {
      assert.deepEqual(judged(name), ['foreign']);
    });
});

describe('orphans: a boot image', () => {
  const SCHEMATIC = '0123456789ab';
  const name = (release: string) => `local:import/talos-${release}-${SCHEMATIC}.raw`;
  const judged = (volid: string, more: Partial<Evidence> = {}, own = OWN) =>
    judgeLeftovers(nothingBut({ files: [file(volid, 'import')], ...more }), own).map(({ verdict }) => verdict);

  it('is an orphan if nothing uses its release', () => {
    assert.deepEqual(judged(name('v1.10.1')), ['orphan']);
  });

  const owners: [string, string, Partial<Evidence>, OwnedByStack?][] = [
    ['the stack file', name('v1.11.3'), {}],
    ['the state', name('v1.10.1'), {}, { ...OWN, filesInState: new Set([`thor ${name('v1.10.1')}`]) }],
    [
      'a template of another stack',
      name('v1.10.1'),
      { machines: [guest(9000, { template: true, description: `Talos v1.10.1, schematic ${SCHEMATIC}ffff` })] },
    ],
    ["a guest's drive", name('v1.10.1'), { attached: new Set([name('v1.10.1')]) }],
  ];
  for (const [what, volid, more, own] of owners)
    it(`is not listed if this uses it: ${what}`, () => {
      assert.deepEqual(judged(volid, more, own), []);
    });

  it('is ignored if prox-ops did not create it', () => {
    for (const volid of [
      'local:iso/debian-13.iso',
      'local:import/talos.raw',
      'nfs:import/talos-v1.10.1-0123456789ab.raw',
    ])
      assert.deepEqual(
        judgeLeftovers(nothingBut({ files: [{ ...file(volid, 'import'), storage: volid.split(':')[0] ?? '' }] }), OWN),
        [],
      );
  });
});

describe('orphans: a template', () => {
  const OLD = 'Talos v1.10.1, schematic 0123456789abcdef';
  const ours = (more: Parameters<typeof guest>[1] = {}) =>
    guest(9002, {
      name: 'talos-v1-10-1-standard-odin',
      host: 'odin',
      template: true,
      description: OLD,
      tags: ['prox-ops', 'template', ownershipTag(OWNER, 9002)],
      ...more,
    });
  const templates = (more: Partial<Evidence>, own = OWN) =>
    judgeLeftovers(nothingBut(more), own).filter(({ kind }) => kind === 'template');

  it('is an orphan if its release is not in the stack file; size and age are those of its disks', () => {
    const disk = image(9002, { size: 5, created: 1_700_000_000 });
    const [found] = templates({ machines: [ours()], images: [disk], guests: new Set([9002]) });
    assert.deepEqual([found?.verdict, found?.size, found?.created], ['orphan', 5, 1_700_000_000]);
    assert.deepEqual(found?.target, { kind: 'vm', host: 'odin', vmId: 9002, name: ours().name });
  });

  const owners: [string, Partial<Evidence>, OwnedByStack?][] = [
    [
      'the stack file',
      { machines: [ours({ description: OLD.replace('v1.10.1', 'v1.11.3'), name: 'talos-v1-11-3-standard-odin' })] },
    ],
    ['the state', { machines: [ours()] }, { ...OWN, inState: new Set([9002]) }],
    ['a linked clone', { machines: [ours()], bases: new Set(['ceph:base-9002-disk-0']) }],
    [
      'a node that still runs its release',
      { machines: [ours(), guest(8001, { description: `${OLD}, Kubernetes v1.33.0` })] },
    ],
    ['a backup job', { machines: [ours()], jobs: new Set([9002]) }],
  ];
  for (const [what, more, own] of owners)
    it(`is not listed if this uses it: ${what}`, () => {
      assert.deepEqual(templates(more, own), []);
    });

  const others: [string, Parameters<typeof guest>[1]][] = [
    ['not a template', { template: false }],
    ['without our tags', { tags: ['template'] }],
    ['with the mark of other secrets', { tags: ['prox-ops', 'template', ownershipTag(OTHER_OWNER, 9002)] }],
    ['with the name of another template', { name: 'talos-v1-10-1-gpu-odin' }],
    ['with another release in its name than in its description', { description: OLD.replace('v1.10.1', 'v1.9.0') }],
    ['with another description', { description: 'Debian 13' }],
  ];
  for (const [what, more] of others)
    it(`is ignored if it is not from this stack: ${what}`, () => {
      assert.deepEqual(templates({ machines: [ours(more)] }), []);
    });

  it("is ignored if its id is outside of the stack's ranges", () => {
    assert.deepEqual(templates({ machines: [{ ...ours(), vmId: 9500 }] }), []);
  });

  it('is not deleted without a mark, and the advice says how to give it one', () => {
    const [found] = templates({ machines: [ours({ tags: ['prox-ops', 'template'] })] });
    assert.deepEqual([found?.verdict, found?.target], ['stale', undefined]);
    assert.ok(found?.remedy?.endsWith(`qm set 9002 --tags 'prox-ops;template;${ownershipTag(OWNER, 9002)}'`));
  });

  it('is reported with the next command if it is protected', () => {
    const [found] = templates({ machines: [ours({ protected: true })] });
    assert.equal(found?.verdict, 'stale');
    assert.match(found?.remedy ?? '', /qm set 9002 --protection 0/);
    assert.equal(found?.target, undefined);
  });
});

describe('orphans: the data disk of a node that left', () => {
  const holder = (node: string) => ({
    ...guest(1_008_001, { name: `${node}-data`, protected: true }),
    tags: holderTags({ cluster: OWN.cluster, node, owner: OWNER }, 1_008_001),
  });
  const held = image(1_008_001);
  const found = (node: string) =>
    judgeLeftovers(nothingBut({ machines: [holder(node)], images: [held], guests: new Set([1_008_001]) }), OWN);

  it('is listed with the command that deletes it, and never deleted with the orphans', () => {
    const [disk] = found('left');
    assert.deepEqual(
      [disk?.kind, disk?.name, disk?.verdict, disk?.target],
      ['data disk', held.volid, 'stale', undefined],
    );
    assert.match(disk?.remedy ?? '', /qm set 1008001 --protection 0 && qm destroy 1008001$/);
  });

  it('is not listed if any VM has it attached, and not advised for deletion without our mark', () => {
    const judged = (...machines: Evidence['machines']) =>
      judgeLeftovers(nothingBut({ machines, images: [held], guests: new Set([1_008_001]) }), OWN);
    assert.deepEqual(judged(holder('left'), guest(7001, { usesDisksOf: [1_008_001] })), []);
    const [unmarked] = judged({ ...holder('left'), tags: holderTags({ cluster: OWN.cluster, node: 'left' }) });
    assert.doesNotMatch(unmarked?.remedy ?? 'destroy', /destroy/);
  });

  it('is listed if it was moved or restored, and only the earlier copy is left over', () => {
    const listed = (node: string) => {
      const { firstId, name, tags } = spareVm({ node, vmId: 8001 });
      const machines = [{ ...guest(firstId, { name, protected: true }), tags }];
      const all = judgeLeftovers(nothingBut({ machines, images: [image(firstId)], guests: new Set([firstId]) }), OWN);
      return all.map(({ kind, name, verdict, target }) => [kind, name, verdict, target]);
    };
    assert.deepEqual(listed('w1'), [['data disk', image(31_008_001).volid, 'stale', undefined]]);
    assert.deepEqual(listed('of-another-cluster'), []);
  });

  it('is not listed while its node is in the stack file', () => {
    assert.deepEqual(found('w1'), []);
  });

  it('is listed if its node has given it up, and does not make the other disk of that node look stale', () => {
    const tags = holderTags({ cluster: OWN.cluster, node: 'w1', slot: 2 });
    const second = { ...guest(2_008_001, { name: 'w1-data2', host: 'odin' }), tags };
    const machines = [holder('w1'), second, guest(8001, { name: 'w1', host: 'odin' })];
    assert.deepEqual(
      judgeLeftovers(nothingBut({ machines }), OWN).map(({ name }) => name),
      ['2008001 w1-data2'],
    );
  });

  it('is listed if the node has moved to another host, and has a new one there', () => {
    const node = 'w1';
    const there = { ...holder(node), vmId: 1_008_002, host: 'odin' };
    const machines = [holder(node), there, guest(8001, { name: node, host: 'odin' })];
    const disks = judgeLeftovers(nothingBut({ machines, images: [held, image(1_008_002)] }), OWN);
    const listed = disks.filter(({ kind }) => kind === 'data disk');
    assert.deepEqual(
      listed.map(({ name }) => name),
      [held.volid],
    );
    assert.match(listed[0]?.evidence ?? '', /another one on odin/);
  });
});
