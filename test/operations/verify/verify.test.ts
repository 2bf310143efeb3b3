import assert from 'node:assert/strict';
import { mkdirSync, rmSync, truncateSync, utimesSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { TalosError } from '../../../operations/src/clients/talos';
import type { ExpectedCluster, ExpectedNode } from '../../../operations/src/verify/expected';
import type { MachineReader } from '../../../operations/src/verify/machines';
import { runVerification } from '../../../operations/src/verify/verify';
import { contextOf, resultText } from '../checks/context';
import { World } from '../support/world';
import { verifyChecks } from './checks';
import { snapshotBytes } from '../support/talos';

const NAMES = ['c1', 'c2', 'c3', 'w1', 'w2', 'w3'];
const VOLSYNC = '/apis/volsync.backube/v1alpha1/namespaces/data';

const IDS = [
  'versions',
  'images',
  'manifests',
  'members',
  'nodes',
  'etcd',
  'links',
  'vlans',
  'multus',
  'volumes',
  'storage',
  'longhorn',
  'replicas',
  'claims',
  'volsync',
  'volume snapshots',
  'etcd snapshots',
  'disk backups',
  'flux',
  'pods',
  'gpu',
  'dns',
  'ingress',
  'certificates',
  'clocks',
];

interface Answers {
  links: { name: string; type: string; mac: string; up: boolean }[];
  addresses: { link: string; address: string }[];
  off: number;
}

describe('verification', () => {
  let world: World;
  let answers: Map<string, Answers>;
  /** Host names, each perhaps with an address after a space. */
  let discovered: string[];
  let expected: ExpectedCluster;

  beforeEach(() => {
    world = new World();
    expected = {
      nodes: NAMES.map(planned),
      endpoint: 'https://10.0.0.100:6443',
      snapshotDirectory: world.snapshots,
      certificates: [],
      authorities: { kubernetes: '', talos: '' },
    };
    answers = new Map(expected.nodes.map((node) => [node.address, answersOf(node)]));
    discovered = [...NAMES];
  });

  afterEach(() => {
    rmSync(world.snapshots, { recursive: true, force: true });
  });

  function planned(name: string): ExpectedNode {
    const { role, vmId, uuid, address } = world.inputs(name).node;
    const nics = [
      { mac: `BC:24:11:00:00:${vmId % 90}`, bridge: 'vmbr1', address: `${address}/23` },
      ...(role === 'worker' ? [{ mac: `BC:24:11:00:01:${vmId % 90}`, bridge: 'vmbr0', trunks: [62, 81] }] : []),
    ];
    return { name, role, vmId, uuid, address, nics };
  }

  function answersOf({ nics }: ExpectedNode): Answers {
    return {
      links: [
        { name: 'lo', type: 'loopback', mac: '00:00:00:00:00:00', up: true },
        ...nics.map(({ mac }, index) => ({ name: `eth${index}`, type: 'ether', mac: mac.toLowerCase(), up: true })),
      ],
      addresses: nics.flatMap(({ address }, index) =>
        address === undefined ? [] : [{ link: `eth${index}`, address }],
      ),
      off: 3,
    };
  }

  const readers = (): MachineReader => {
    const of = (address: string): Promise<Answers> => {
      const answer = answers.get(address);
      return answer ? Promise.resolve(answer) : Promise.reject(new TalosError('unreachable', 'connection refused'));
    };
    return {
      links: async (address) => (await of(address)).links,
      linkAddresses: async (address) => (await of(address)).addresses,
      discovered: async (address) => {
        await of(address);
        const members = discovered.map((member) => member.split(' '));
        return members.map(([hostname = '', ...addresses]) => ({ hostname, addresses, machineType: 'worker' }));
      },
      clock: async (address) => ({
        server: 'ntp',
        machine: 1_000_000 + (await of(address)).off,
        reference: 1_000_000,
      }),
    };
  };

  const look = async (id: string): Promise<string> => {
    const check = verifyChecks(expected, readers()).find((candidate) => candidate.id === id) ?? assert.fail(id);
    return resultText(await check.run(contextOf(world)));
  };

  /** Asserts that the check fails with one problem for each list of facts, however they are worded. */
  async function assertProblems(id: string, ...wanted: string[][]): Promise<void> {
    const check = verifyChecks(expected, readers()).find((candidate) => candidate.id === id) ?? assert.fail(id);
    const result = await check.run(contextOf(world));
    const texts = result.outcome === 'fail' ? (result.problems ?? []).map(({ found = '' }) => found) : [];
    const found = texts.map((text, index) => wanted[index]?.filter((fact) => text.includes(fact)) ?? text);
    assert.deepEqual(found, wanted, resultText(result));
  }

  const node = (name: string): ExpectedNode => expected.nodes.find((one) => one.name === name) ?? assert.fail(name);
  const machine = (name: string): Answers => answers.get(node(name).address) ?? assert.fail(name);

  it('keeps the ids of its checks, which scripts read', () => {
    const ids = verifyChecks(expected, readers()).map(({ id }) => id);
    assert.deepEqual(ids, IDS);
  });

  it('fails if one check fails, and names it', async () => {
    machine('w2').off = 90_000;
    const report = await world.clock.run(
      runVerification(contextOf(world), verifyChecks({ ...expected, nodes: [node('w2')] }, readers())),
    );
    assert.equal(report.ok, false);
    assert.match(report.summary, /clocks: w2: 90\.0 s off ntp/);
  });

  for (const [id, result] of Object.entries({
    members: /^pass/,
    links: /^pass.*9 NICs/,
    multus: /^skipped/,
  }))
    it(`${id}: finds no problem if all is as planned`, async () => assert.match(await look(id), result));

  describe('members', () => {
    it('pass if discovery is off', async () => {
      discovered = [];
      assert.match(await look('members'), /^pass/);
    });

    it('fail if a node is missing, unknown or on another machine', async () => {
      world.kubernetes.remove('/api/v1/nodes/w3');
      world.kubernetes.put('/api/v1/nodes/old', { status: { nodeInfo: { systemUUID: 'x' } } });
      world.kubernetes.at('/api/v1/nodes/w1').status.nodeInfo.systemUUID = 'OTHER';
      discovered = [...NAMES.slice(1), 'old'];
      await assertProblems(
        'members',
        ['Kubernetes', 'w3'],
        ['Kubernetes', 'old'],
        ['w1', 'other', node('w1').uuid],
        ['discovery', 'c1'],
        ['discovery', 'old'],
      );
    });

    it('pass while discovery still lists a deleted machine, but not if that machine runs', async () => {
      discovered = [...NAMES, 'removed 10.0.9.9', `talos-old-nam ${node('w1').address}`];
      assert.match(await look('members'), /^pass/);
      answers.set('10.0.9.9', answersOf(node('w1')));
      await assertProblems('members', ['discovery', 'removed']);
    });

    it('use the next control plane if one does not answer', async () => {
      answers.delete(node('c1').address);
      assert.match(await look('members'), /^pass/);
      for (const name of ['c2', 'c3']) answers.delete(node(name).address);
      assert.match(await look('members'), /^fail: discovery: connection refused/);
    });
  });

  it('links: fails if a NIC is missing, has no carrier or another address', async () => {
    machine('w1').links.pop();
    Object.assign(machine('w2').links[2] ?? {}, { up: false });
    machine('w3').addresses = [{ link: 'eth0', address: '10.9.9.9/24' }];
    const found = await look('links');
    assert.match(found, /w1: NIC 1 \(BC:24:11:00:01:\d+\) does not exist/);
    assert.match(found, /w2: NIC 1 \(\S+\) eth1 has no carrier/);
    assert.match(found, /w3: NIC 0 \(\S+\) eth0 has 10\.9\.9\.9\/24 instead of 10\.0\.1\.3\/23/);
  });

  it('links: finds the address of a NIC on its bond', async () => {
    const { links, addresses } = machine('w1');
    links.push({ ...links.find(({ name }) => name === 'eth0')!, name: 'bond0' });
    for (const one of addresses.filter(({ link }) => link === 'eth0')) one.link = 'bond0';
    assert.match(await look('links'), /^pass/);
  });

  it('multus: fails if a worker has not all master links, of one plugin or a list', async () => {
    const path = '/apis/k8s.cni.cncf.io/v1/namespaces/default/network-attachment-definitions';
    const metadata = { namespace: 'default' };
    world.kubernetes.put(`${path}/iot`, { metadata, spec: { config: '{"type":"macvlan","master":"eth1"}' } });
    world.kubernetes.put(`${path}/disk`, { metadata, spec: {} });
    assert.match(await look('multus'), /^pass: 2 /);
    world.kubernetes.put(`${path}/dmz`, { metadata, spec: { config: '{"plugins":[{"master":"eth7"}]}' } });
    assert.match(await look('multus'), /^fail: w1: default\/dmz needs eth7, which does not exist; w2: /);
  });

  describe('replicas', () => {
    it('fail if fewer are UpToDate than the resource group requires', async () => {
      world.linstor.replica('db', 'w1');
      world.linstor.replica('db', 'w2');
      assert.match(await look('replicas'), /^pass: 1 /);
      world.linstor.report('db', 'w2', { disk: 'Inconsistent' });
      await assertProblems('replicas', ['db', '1 of 2']);
    });

    it('fail if the resource group is not known', async () => {
      world.linstor.replica('db', 'w1');
      world.linstor.groups = () => Promise.resolve([]);
      await assertProblems('replicas', ['db', 'resource group']);
    });

    it('are skipped without LINSTOR or without volumes', async () => {
      assert.match(await look('replicas'), /^skipped/);
      world.withoutLinstor = true;
      assert.match(await look('replicas'), /^skipped/);
    });
  });

  it('claims: fails if one is not Bound', async () => {
    assert.match(await look('claims'), /^skipped/);
    const path = '/api/v1/namespaces/data/persistentvolumeclaims';
    world.kubernetes.put(`${path}/a`, { metadata: { namespace: 'data' }, status: { phase: 'Bound' } });
    assert.match(await look('claims'), /^pass: 1 /);
    world.kubernetes.put(`${path}/b`, { metadata: { namespace: 'data' }, status: { phase: 'Pending' } });
    await assertProblems('claims', ['data/b', 'Pending']);
  });

  describe('volsync', () => {
    const ago = (minutes: number): string => new Date(world.clock.now() - minutes * 60_000).toISOString();
    const put = (kind: string, name: string, spec: object, status: object): void =>
      world.kubernetes.put(`${VOLSYNC}/${kind}/${name}`, { metadata: { namespace: 'data' }, spec, status });

    it('reports the age of the last copies', async () => {
      put('replicationsources', 'db', {}, { lastSyncTime: ago(30), nextSyncTime: ago(-30) });
      put(
        'replicationdestinations',
        'db',
        { trigger: { manual: 'x' } },
        { lastSyncTime: ago(300), lastManualSync: 'x' },
      );
      assert.match(await look('volsync'), /^pass.*data\/db.*30 min.*data\/db.*5 h/);
    });

    it('fails if a copy never ran, is overdue, has failed or was triggered without effect', async () => {
      put('replicationsources', 'a', {}, {});
      put('replicationsources', 'b', {}, { lastSyncTime: ago(9), nextSyncTime: ago(200) });
      put('replicationsources', 'c', {}, { lastSyncTime: ago(9), latestMoverStatus: { result: 'Failed' } });
      put('replicationsources', 'd', { paused: true }, {});
      put('replicationdestinations', 'e', { trigger: { manual: '2' } }, { lastSyncTime: ago(9), lastManualSync: '1' });
      await assertProblems(
        'volsync',
        ['data/a', 'never'],
        ['data/b', '3 h'],
        ['data/c', 'Failed'],
        ['data/e', "'2'", "'1'"],
      );
    });
  });

  it('volume snapshots: fails if one is not ready to use', async () => {
    const path = '/apis/snapshot.storage.k8s.io/v1/namespaces/data/volumesnapshots';
    assert.match(await look('volume snapshots'), /^skipped/);
    world.kubernetes.put(`${path}/a`, { metadata: { namespace: 'data' }, status: { readyToUse: true } });
    assert.match(await look('volume snapshots'), /^pass: 1 /);
    const status = { readyToUse: false, error: { message: 'no pool' } };
    world.kubernetes.put(`${path}/b`, { metadata: { namespace: 'data' }, status });
    await assertProblems('volume snapshots', ['data/b', 'no pool']);
  });

  it('etcd snapshots: fails if the latest one is missing or incomplete', async () => {
    assert.match(await look('etcd snapshots'), /^fail: none in .*; to create one: npx prox-ops snapshot/);
    mkdirSync(world.snapshots, { recursive: true });
    const fileOf = (minutes: number): string => join(world.snapshots, `etcd-test-c1-${minutes}.db`);
    const latest = fileOf(5);
    for (const minutes of [90, 5]) {
      const file = fileOf(minutes);
      writeFileSync(file, snapshotBytes());
      const at = new Date(world.clock.now() - minutes * 60_000);
      utimesSync(file, at, at);
    }
    writeFileSync(join(world.snapshots, 'etcd-other-c1-9.db'), 'of another cluster');
    assert.match(await look('etcd snapshots'), /^pass.*c1-5\.db.*5 min/);
    truncateSync(latest, 4096);
    assert.match(await look('etcd snapshots'), /^fail: .*c1-5\.db: .*not a complete/);
  });

  it('etcd snapshots: passes if only a backup has one', async () => {
    const created = new Date(world.clock.now() - 300_000).toISOString();
    expected.lastBackup = { created, address: '/mnt/home.age' };
    assert.match(await look('etcd snapshots'), /^pass.*\/mnt\/home\.age.*5 min/);
  });

  it('clocks: fails if one is wrong or a node does not answer', async () => {
    assert.match(await look('clocks'), /^pass.* 3 ms/);
    machine('c1').off = -2_500;
    answers.delete(node('w1').address);
    await assertProblems('clocks', ['c1', '2.5 s'], ['w1', 'connection refused']);
  });
});
