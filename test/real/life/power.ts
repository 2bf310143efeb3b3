import assert from 'node:assert/strict';
import { join } from 'node:path';
import type { V1NodeList } from '@kubernetes/client-node';
import { keptServing } from '../../../lab/real/tally';
import { dataDiskVolume, eventually, MINUTE, RealLab, shellOn } from '../harness';

const WORKER = 'lab-work-1';
const NODES = ['lab-ctrl-1', 'lab-ctrl-2', 'lab-ctrl-3', WORKER, 'lab-work-2'];

/** Each test continues with the cluster of the one before it. */
describe('a host reboot and a power cut on real Talos', function () {
  this.timeout(15 * MINUTE);
  this.bail(true);
  let lab: RealLab;
  let host: string;
  let onHost: string[];
  const running = async () => (await lab.machines()).map(({ node }) => node);
  const photos = (script: string) => lab.kubectl('exec', 'deployment/photos', '--', 'sh', '-c', script);

  before(async function () {
    // A new machine compiles Talos first.
    this.timeout(45 * MINUTE);
    lab = await RealLab.start('test-bad-days', 3, 2);
    lab.set(`nodes.${WORKER}.hardware.dataDisk`, 10);
    await lab.proxOps('up');
    await lab.succeeds('monitor', '--wait');
    const claim = {
      accessModes: ['ReadWriteOnce'],
      storageClassName: 'data',
      resources: { requests: { storage: '1Gi' } },
    };
    await lab.apply(
      dataDiskVolume(WORKER),
      { apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata: { name: 'photos' }, spec: claim },
      shellOn(
        WORKER,
        'photos',
        'sleep 7200',
        { volumes: [{ name: 'photos', persistentVolumeClaim: { claimName: 'photos' } }] },
        { volumeMounts: [{ name: 'photos', mountPath: '/photos' }] },
      ),
    );
    await lab.kubectl('rollout', 'status', '--timeout=2m', 'deployment/photos');
    await photos('echo beach >/photos/first');
    const machines = await lab.machines();
    host = machines.find(({ node }) => node === WORKER)!.host;
    onHost = machines.filter((machine) => machine.host === host).map(({ node }) => node);
    assert.match(onHost.join(), /^lab-ctrl-\d,lab-work-1$/);
  });
  after(() => lab?.close());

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
    await eventually(async () => assert.equal(await photos('cat /photos/first'), 'beach\n'));
  }

  async function assertRefused(...command: string[]) {
    const { code, output } = await lab.command('run', ...command);
    assert.notEqual(code, 0, output);
    assert.match(output, new RegExp(`prox-ops host resume ${host}`));
  }

  it('drains and resumes a host with a control plane and a worker, and loses no request', async () => {
    const { replaced, requests } = await lab.watching(async () => {
      const drained = await lab.proxOps('host', 'drain', host, '--yes');
      assert.match(drained, /Deployment default\/photos will be down until \S+ is back/);
      assert.doesNotMatch(drained, /cut its power/);
      const others = NODES.filter((node) => !onHost.includes(node));
      assert.deepEqual(await running(), others);
      assert.match(await lab.proxOps('status'), new RegExp(`up to date.\\nThe host ${host} is drained`));
      await assertRefused('prox-ops', 'abort', '--yes');
      await assertRefused('prox-ops', 'roll', '--yes', '--replace', 'lab-work-2');
      await assertRefused('pulumi', 'up', '--yes');
      assert.deepEqual(await running(), others);
      await lab.proxOps('host', 'resume', host);
    });

    assert.deepEqual(replaced, []);
    await assertInService();
    assert.match(await lab.proxOps('status'), /No rollout is in progress/);
    assert.ok(keptServing(requests), JSON.stringify(requests));
  });

  it('stops workers, then control planes, and starts them again, without the state', async () => {
    const talosconfig = join(lab.target.directory.kubernetes, 'ups.yaml');
    await lab.proxOps('talosconfig', talosconfig);
    const noState = [`PULUMI_BACKEND_URL=file://${lab.target.directory.kubernetes}/lost`, `TALOSCONFIG=${talosconfig}`];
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
