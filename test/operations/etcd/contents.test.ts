import assert from 'node:assert/strict';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { EtcdCluster } from '../../../lab/talos/etcd/cluster.js';
import { restoreSnapshot, takeSnapshot } from '../../../lab/talos/etcd/snapshot.js';
import { EventLog } from '../../../lab/world/events.js';
import type { KeyValue } from '../../../lab/world/world.js';
import { readSnapshot } from '../../../operations/src/etcd/contents';
import { temporaryFolder } from '../../tools/fakes';

const PEM = '-----BEGIN CERTIFICATE-----\nMIIB\nAAAA\n-----END CERTIFICATE-----';

/** NodeSystemInfo in protobuf. Fields 6 to 8 are the versions of runtime, kubelet and proxy. */
function node(kubelet: string): Buffer {
  const field = (number: number, text: string) => [Buffer.from([(number << 3) | 2, text.length]), Buffer.from(text)];
  const os = 'Talos (v1.11.3)';
  return Buffer.concat([
    ...field(5, os),
    ...field(6, 'containerd://2.1.5'),
    ...field(7, kubelet),
    ...field(8, kubelet),
  ]);
}

describe('contents of an etcd snapshot', () => {
  const folder = temporaryFolder();
  let file: string;

  beforeEach(() => void (file = join(folder.path, 'etcd.db')));

  const entry = (key: string, value: Buffer | string): KeyValue => ({
    key: Buffer.from(key),
    value: Buffer.from(value),
  });

  function snapshotOf(contents: KeyValue[]): Buffer {
    const cluster = new EtcdCluster(new EventLog(() => 0), { now: () => 0, delay: () => Promise.resolve() });
    cluster.bootstrap({ name: 'c1', address: '10.0.0.1' });
    return takeSnapshot(cluster, contents);
  }

  it('show the cluster and versions, but no secrets', async () => {
    const secret = 'a-secret-value';
    const contents = [
      entry('/registry/secrets/default/x', secret),
      entry('/registry/configmaps/kube-system/kube-root-ca.crt', `k8s\0...${PEM}\n...`),
      entry('/registry/minions/c1', node('v1.34.1')),
      entry('/registry/minions/w1', node('v1.33.9')),
      entry('/registry/pods/default/minions', node('v1.99.0')),
    ];
    writeFileSync(file, snapshotOf(contents));
    const found = await readSnapshot(file);
    assert.deepEqual(
      [found.keys, found.etcd, found.kubelets, found.authority],
      [5, '3.6', ['v1.33.9', 'v1.34.1'], PEM],
    );
    assert.deepEqual(found.members, [{ name: 'c1', peerUrls: ['https://10.0.0.1:2380'] }]);
    assert.equal(JSON.stringify(found).includes(secret), false);
    assert.deepEqual(restoreSnapshot(snapshotOf(contents), false), contents);
  });

  it('may have thousands of keys and large values', async () => {
    const many = Array.from({ length: 5_000 }, (_, index) =>
      entry(`/registry/events/${index}`, 'x'.repeat(index % 300)),
    );
    const large = entry('/registry/configmaps/default/large', Buffer.alloc(900_000, 7));
    writeFileSync(file, snapshotOf([...many, large]));
    assert.equal((await readSnapshot(file)).keys, 5_001);
    assert.deepEqual(restoreSnapshot(snapshotOf([...many, large]), false).at(-1), large);
  });

  it('cause an error if the file is truncated, changed, invalid or missing', async () => {
    const whole = snapshotOf([entry('/registry/x', 'y')]);
    const changed = Buffer.from(whole);
    changed.writeUInt8(changed.readUInt8(5000) ^ 1, 5000);
    const bad: [Buffer | undefined, RegExp][] = [
      [whole.subarray(0, -100), /not a complete etcd snapshot/],
      [changed, /a wrong checksum/],
      [Buffer.from('nonsense'), /not a complete etcd snapshot/],
      [undefined, /no such file/],
    ];
    for (const [bytes, says] of bad) {
      rmSync(file, { force: true });
      if (bytes) writeFileSync(file, bytes);
      await assert.rejects(readSnapshot(file), says);
    }
  });
});
