import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { FASTEST } from '../../../lab/world/durations';
import { type EtcdPhase, readEtcdState } from '../../../operations/src/clients/etcdState';
import { TalosCli } from '../../../operations/src/clients/talos';
import { Site } from '../../lab/talos/site';

for (const [version, afterLeave] of [
  ['v1.14.8', 'stopped'],
  ['v1.15.0', 'left'],
] as const)
  describe(`the state of etcd on Talos ${version}, through the real talosctl`, () => {
    let site: Site;
    let talos: TalosCli;
    before(async () => {
      site = await Site.open(FASTEST, version);
      talos = new TalosCli(site.read('generated/talosconfig'), site.talosctlPath);
    });
    after(() => site?.close());

    async function reaches(last: number, phase: EtcdPhase, hasData: boolean): Promise<string> {
      const read = () => readEtcdState(talos, site.address(last));
      await site.until(phase, async () => (await read().catch(() => undefined))?.phase === phase);
      const state = await read();
      assert.equal(state.hasData, hasData);
      return state.reported;
    }

    it('is empty before the bootstrap, when only the older release lists the service', async () => {
      site.start('control-1', 1);
      await site.configure('control-1', 1, 'controlplane');
      await reaches(1, 'joining', false);
      assert.equal((await site.run('service', 'etcd', '-n', site.address(1))).code, version === 'v1.15.0' ? 1 : 0);
    });

    it('runs after the bootstrap, and on a machine that joins', async () => {
      await site.ok('bootstrap', '-n', site.address(1));
      await reaches(1, 'running', true);
      site.start('control-2', 2);
      await site.configure('control-2', 2, 'controlplane');
      await site.until('two voters', () => site.voters() === 2);
      await reaches(2, 'running', true);
    });

    it('has no data after its member has left', async () => {
      await site.ok('etcd', 'leave', '-n', site.address(2));
      await reaches(2, afterLeave, false);
    });

    it('says why a snapshot cannot be restored', async () => {
      const file = site.file('etcd.snapshot');
      await site.ok('etcd', 'snapshot', file, '-n', site.address(1));
      const bytes = readFileSync(file);
      // The file ends with its checksum.
      bytes.writeUInt8(bytes.readUInt8(bytes.length - 1) ^ 1, bytes.length - 1);
      writeFileSync(file, bytes);
      for (const node of ['control-1', 'control-2']) {
        const { vmid } = site.fleet.byNode(node)!;
        site.hypervisors.stop(vmid);
        site.hypervisors.delete(vmid);
      }
      site.start('control-3', 3);
      await site.configure('control-3', 3, 'controlplane');
      await reaches(3, 'joining', false);
      await site.ok('bootstrap', '--recover-from', file, '-n', site.address(3), '-e', site.address(3));
      const { phase, reported } = await readEtcdState(talos, site.address(3));
      assert.equal(phase, 'failed');
      assert.match(reported, /expected sha256/);
    });
  });
