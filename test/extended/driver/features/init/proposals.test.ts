import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { runtime } from '@pulumi/pulumi';
import * as fc from 'fast-check';
import type { LiveHost, LiveStorage } from '@prox-ops/operations/clients/proxmox/details';
import { pins } from '../../../../../config/shapes/pins';
import { validate } from '../../../../../config/validate';
import { placeNodes, proposeSize, type NodeCounts } from '../../../../../driver/features/init/placement';
import { newStackText } from '../../../../../driver/features/init/stackText';
import { chooseStorages } from '../../../../../driver/features/init/storages';
import { Blocked } from '../../../../../driver/run/exit';
import { POLICIES } from '../../../../../policies/pack';
import { runPolicies } from '../../../../support/policies';
import { cluster } from '../../../../support/policy-cluster';
import { rawText, REPOSITORY } from '../../../../support/stack-files';

const SETTINGS = JSON.parse(readFileSync(join(REPOSITORY, 'policies/config.json'), 'utf8')) as Record<string, object>;
const LOCAL: LiveStorage = { name: 'local', kind: 'dir', shared: false, content: ['iso', 'import'], free: 60 };

function storage(kind: string, free: number, content = ['images']): LiveStorage {
  return { name: kind, kind, free, content, shared: ['rbd', 'cifs', 'esxi', 'iscsi'].includes(kind) };
}

/** The firmware and the kernel take some of the memory, and Proxmox uses some. */
function host(name: string, cores: number, gigabytes: number, storages: LiveStorage[], busy = 0): LiveHost {
  const memory = Math.floor(gigabytes * 1024 * 0.97);
  const free = Math.floor((memory - 1500) * (1 - busy));
  return { name, cores, memory, free, bridges: ['vmbr0'], pci: [], storages: [...storages, LOCAL] };
}

async function assertAccepted(hosts: LiveHost[], size?: NodeCounts): Promise<void> {
  const storages = chooseStorages(hosts);
  const raw = rawText(
    newStackText({
      ...{ name: 'home', endpoint: 'https://192.0.2.10:8006', certificate: undefined, cni: 'flannel' as const },
      ...{ usedIds: new Set<number>(), idRules: undefined, imageFactory: undefined, gitops: undefined },
      ...{ nameservers: ['192.0.2.1'], firstAddress: '192.0.2.200', release: pins().release, storages },
      network: { bridge: 'vmbr0', subnet: '192.0.2.0/24', gateway: '192.0.2.1' },
      placement: placeNodes(storages, size ?? proposeSize(storages)),
    }),
  );
  const config = validate(raw);
  assert.ok(hosts.every(({ name }) => name !== config.proxmox.region));
  runtime.setAllConfig(
    Object.fromEntries(Object.entries(raw).map(([key, value]) => [`prox-ops:${key}`, JSON.stringify(value)])),
  );
  const { violations, notRun } = await runPolicies(POLICIES, cluster(config), SETTINGS);
  assert.deepEqual([...violations.filter(({ level }) => level === 'mandatory'), ...notRun], []);
  for (const { name, free, storages: own } of storages.hosts) {
    const disks = own.find((one) => one.name === storages.disks);
    const sum = (part: 'memory' | 'disk', all = false) =>
      Object.values(config.nodes).reduce(
        (total, node) => total + (all || node.host === name ? config.roles[node.role][part] : 0),
        0,
      );
    assert.ok(sum('memory') <= free && disks && sum('disk', disks.shared) <= disks.free, `${name} is overfull`);
  }
}

describe('the proposals of prox-ops init', () => {
  after(() => runtime.setAllConfig({}));

  it('pass the rules and the policies on every ordinary idle site', async () => {
    for (const names of [['a'], ['a', 'b'], ['a', 'b', 'c']])
      for (const threads of [4, 8, 12, 16])
        for (const memory of [8, 16, 32, 64])
          await assertAccepted(names.map((name) => host(name, threads, memory, [storage('lvmthin', 348)])));
  });

  it('pass them on a host that has the name of the stack', () =>
    assertAccepted([host('home', 8, 32, [storage('lvmthin', 348)])]));

  it('pass them on any hosts, in any size that init accepts', async () => {
    const hardware = fc.record({
      threads: fc.constantFrom(2, 4, 6, 8, 16, 32),
      memory: fc.constantFrom(4, 8, 12, 16, 32, 64, 128),
      busy: fc.constantFrom(0, 0.3, 0.9),
      kind: fc.constantFrom('lvmthin', 'lvmthin', 'lvmthin', 'zfspool', 'lvm'),
      space: fc.constantFrom(5, 30, 54, 141, 348, 1800),
    });
    const sizes = fc.record({ controlPlanes: fc.constantFrom(1, 3, 5), workers: fc.nat(4) });
    const property = fc.property(
      fc.array(hardware, { minLength: 1, maxLength: 5 }),
      fc.subarray([storage('rbd', 150), storage('cifs', 8000)]),
      fc.option(sizes, { nil: undefined, freq: 2 }),
      async (machines, shared, size) => {
        // YAML reads these names as numbers unless they are quoted.
        const hosts = machines.map(({ threads, memory, busy, kind, space }, index) =>
          host(`1e${index}`, threads, memory, [storage(kind, space), ...shared], busy),
        );
        await assertAccepted(hosts, size).catch((error: unknown) => {
          fc.pre(!(error instanceof Blocked));
          throw error;
        });
      },
    );
    await fc.assert(property, { numRuns: 50 });
  });

  it('leave room for the templates on ZFS, unless that is sparse', () => {
    const diskOn = (one: LiveStorage): number =>
      placeNodes({ hosts: [host('a', 16, 64, [one])], disks: one.name }, { controlPlanes: 1, workers: 1 }).disk;
    for (const free of [112, 180]) {
      assert.equal(diskOn(storage('zfspool', free)), diskOn(storage('lvm', free)));
      assert.equal(diskOn({ ...storage('zfspool', free), sparse: true }), diskOn(storage('lvmthin', free)));
    }
  });

  it('use local storage, and a file server only if nothing else has room', () => {
    const others = [
      storage('esxi', 0, ['import']),
      storage('iscsi', 9000),
      storage('cifs', 8000, ['images', 'import']),
    ];
    const chosen = (space: number) => {
      const { disks, images } = chooseStorages([host('a', 8, 32, [...others, storage('zfspool', space)])]);
      return [disks, images];
    };
    assert.deepEqual(chosen(200), ['zfspool', 'local']);
    assert.deepEqual(chosen(5), ['cifs', 'local']);
  });

  it('never download to an ESXi import source', () => {
    const storages = [storage('esxi', 0, ['import']), storage('zfspool', 200)];
    assert.throws(() => chooseStorages([{ ...host('a', 8, 32, []), storages }]), /content type 'import'/);
  });
});
