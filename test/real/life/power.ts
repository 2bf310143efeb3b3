import assert from 'node:assert/strict';
import { join } from 'node:path';
import type { V1NodeList } from '@kubernetes/client-node';
import { keptServing } from '../../../lab/real/tally';
import { eventually, inPhotos, type RealLab } from '../harness';

const WORKER = 'lab-work-1';
const NODES = ['lab-ctrl-1', 'lab-ctrl-2', 'lab-ctrl-3', WORKER, 'lab-work-2'];

/** Needs three control planes and two workers. lab-work-1 has the photos, and shares its host with a control plane. */
export function testPower(started: () => RealLab): void {
  describe('a host reboot and a power cut', function () {
    this.bail(true);
    let lab: RealLab;
    let host: string;
    let onHost: string[];
    const running = async () => (await lab.machines()).map(({ node }) => node).sort();

    before(async () => {
      lab = started();
      const machines = await lab.machines();
      host = machines.find(({ node }) => node === WORKER)!.host;
      onHost = machines.filter((machine) => machine.host === host).map(({ node }) => node);
      assert.match(onHost.toSorted().join(), /^lab-ctrl-\d,lab-work-1$/);
    });

    async function assertInService() {
      const nodes = (await lab.get<V1NodeList>('nodes')).items.map(({ metadata, spec, status }) => [
        metadata?.name,
        status?.conditions?.find(({ type }) => type === 'Ready')?.status,
        spec?.unschedulable,
      ]);
      assert.deepEqual(
        nodes,
        NODES.map((name) => [name, 'True', undefined]),
      );
      assert.deepEqual(await lab.apiServers(), ['ok', 'ok', 'ok']);
      await eventually(async () => assert.equal(await inPhotos(lab, 'cat /photos/first'), 'beach\n'));
    }

    async function assertRefused(...command: string[]) {
      const { code, output } = await lab.command('run', ...command);
      assert.notEqual(code, 0, output);
      assert.match(output, new RegExp(`prox-ops host resume ${host}`));
    }

    it('drains and resumes a host with a control plane and a worker, and loses no request', async () => {
      const { replaced, requests } = await lab.watching(async () => {
        const drained = await lab.proxOps('host', 'drain', host, '--yes');
        assert.match(drained, /default\/photos .*down/);
        assert.doesNotMatch(drained, /cut its power/);
        const others = NODES.filter((node) => !onHost.includes(node));
        assert.deepEqual(await running(), others);
        assert.match(await lab.proxOps('status'), new RegExp(`${host} is drained`));
        await assertRefused('prox-ops', 'abort', '--yes');
        await assertRefused('prox-ops', 'roll', '--yes', '--replace', 'lab-work-2');
        await assertRefused('pulumi', 'up', '--yes');
        assert.deepEqual(await running(), others);
        await lab.proxOps('host', 'resume', host);
      });

      assert.deepEqual(replaced, []);
      await assertInService();
      assert.deepEqual(JSON.parse(await lab.proxOps('status', '--json')).lease?.inProgress ?? [], []);
      assert.ok(keptServing(requests), JSON.stringify(requests));
    });

    it('stops workers, then control planes, and starts them again, without the state', async () => {
      const talosconfig = join(lab.target.directory.kubernetes, 'ups.yaml');
      await lab.proxOps('talosconfig', talosconfig);
      const noState = [
        `PULUMI_BACKEND_URL=file://${lab.target.directory.kubernetes}/lost`,
        `TALOSCONFIG=${talosconfig}`,
      ];
      const withoutState = (...args: string[]) => lab.succeeds('run', 'env', ...noState, 'prox-ops', ...args);

      const stopped = await withoutState('shutdown', '--yes');
      assert.deepEqual(await running(), []);
      assert.match(stopped, /the state was not read/);
      assert.match(stopped, /(lab-work-\d: the machine is off[^]*){2}(lab-ctrl-\d: Talos shuts down[^]*){3}/);
      assert.doesNotMatch(stopped, /cut its power/);
      await withoutState('shutdown', '--yes');

      assert.match(await withoutState('start'), /checks passed/);
      await assertInService();
      await lab.proxOps('health', '--wait');
    });
  });
}
