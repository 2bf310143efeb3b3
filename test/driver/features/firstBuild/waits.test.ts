import assert from 'node:assert/strict';
import { TalosError } from '@prox-ops/operations/clients/talos';
import type { EngineEvent } from '@pulumi/pulumi/automation';
import type { NodePlan } from '../../../../config/plan';
import { CONFIGURATION_TYPE, HEALTH_GATE_TYPE, VM_TYPE } from '../../../../driver/engine/state/state';
import { BuildWatch } from '../../../../driver/features/firstBuild/buildWatch';
import { type NewMachine, readJoinProgress, type JoinProgress } from '../../../../driver/features/firstBuild/machines';
import type { LoggedEvent } from '../../../../driver/run/events';
import { Picture } from '../../../../driver/show/picture';
import { VirtualClock } from '../../../operations/support/virtualClock';
import { wordingOf } from '../../../support/transcript';

const nics = [{ bridge: 'vmbr1', vlan: 930 }];
const NODE = {
  name: 'n1',
  role: 'controlplane',
  address: '192.0.2.11',
  vmId: 101,
  host: 'pve',
  nics,
  vm: {},
} as NodePlan;
const fails = (text: string) => (): Promise<never> => Promise.reject(new TalosError('unreachable', text));

describe('what a new machine lacks', () => {
  async function cause(unmet: string, answers: object, more: object = {}): Promise<string> {
    const talos = {
      machineStatus: async () => ({ stage: 'booting', unmet: [unmet] }),
      clock: fails('lookup x.invalid: no such host'),
      readFile: fails('EOF'),
      logs: fails('EOF'),
      serviceState: fails('EOF'),
      specs: async () => [{ dst: '', gateway: '192.0.2.1' }],
      ...answers,
    };
    const ports = { talos, proxmox: { isOff: async () => false }, accepts: async () => false, ...more };
    const asked = { node: NODE, ...ports, cluster: {}, endpoint: 'https://192.0.2.10:6443' };
    return (await readJoinProgress(asked as unknown as NewMachine)).cause ?? '';
  }

  it('is the gateway before the names, and the names before the time', async () => {
    const clock = fails('lookup x.invalid: server misbehaving');
    const readFile = async (): Promise<string> => '192.0.2.1 0x1 0x0 00:00:00:00:00:00 * eth0';
    assert.match(await cause('time: no', { clock, readFile }), /Check cluster\.gateway/);
    assert.match(await cause('time: no', { clock }), /Check cluster\.nameservers/);
    assert.match(await cause('time: no', {}), /Check cluster\.timeServers/);
  });

  it('is the time if it stays without it, although a plain request for the time is answered', async () => {
    const machine = (uptime: number, servers: object): object => ({
      clock: async () => ({}),
      readFile: async () => `${uptime}.25 3.10\n`,
      specs: async (_: string, kind: string) => (kind === 'timeservers' ? [servers] : []),
    });
    const withNts = { timeServers: ['time.cloudflare.com'], useNTS: true };
    assert.match(await cause('time: no', machine(600, withNts)), /time\.cloudflare\.com.*TCP port 4460/);
    const ofDhcp = await cause('time: no', machine(600, { timeServers: ['192.0.2.123'] }));
    assert.match(ofDhcp, /192\.0\.2\.123: the time is not synced.*\(UDP port 123\) through/);
    assert.equal(await cause('time: no', machine(9, withNts)), '');
  });

  it('is an image that Talos or the kubelet could not pull', async () => {
    const logs = (line: string): object => ({ logs: async () => [line] });
    const refused = 'retrying error: failed to pull image "a.io/etcd:v3": dial tcp 192.0.2.5:443: i/o timeout';
    assert.match(
      await cause('services: etcd not running', logs(refused)),
      /a\.io\/etcd:v3 .*192\.0\.2\.5.*talos\.registryMirrors/,
    );
    const missing =
      '"err":"failed to pull and unpack image \\"a.io/proxy:v9\\": not found","pod":{"namespace":"kube-system"}';
    assert.match(await cause('nodeReady: no', logs(missing)), /a\.io\/proxy:v9 .*\(not found\).*releases/);
  });

  it('is not the image of an application, nor a name server that it does not wait for', async () => {
    const logs = async () => [
      'failed to pull and unpack image \\"a.io/shop\\": i/o timeout","pod":{"namespace":"shop"}',
    ];
    const clock = fails('lookup x.invalid: server misbehaving');
    assert.equal(await cause('nodeReady: no', { logs, clock }), '');
    const serviceState = async () => 'Waiting: Error running Containerd(etcd), going to restart forever: exit code 2';
    assert.match(await cause('services: etcd not running', { serviceState, clock }), /^The etcd service ends/);
  });

  it('is the VIP if only the machine itself serves the API', async () => {
    assert.match(await cause('', {}, { accepts: async (host: string) => host === NODE.address }), /cluster\.vip/);
  });

  it('is its network or its power if it does not answer', async () => {
    const silent = { machineStatus: fails('no route to host') };
    assert.match(await cause('', silent), /192\.0\.2\.11, on the bridge vmbr1 in VLAN 930.*pve > 101 > Console/);
    assert.match(await cause('', silent, { proxmox: { isOff: async () => true } }), /qm start 101$/);
  });

  it('may be the SCSI controller if Talos waits for its disk, unless the VM has the other one', async () => {
    const waits = { serviceState: async () => 'Waiting: Waiting for volume "EPHEMERAL" to be mounted' };
    const silent = { machineStatus: fails('no route to host') };
    for (const answers of [waits, silent]) {
      assert.match(
        await cause('services: kubelet not running', answers),
        /set proxmox\.vm\.scsiHardware: virtio-scsi-pci/,
      );
      const node = { ...NODE, vm: { scsiHardware: 'virtio-scsi-pci' } };
      assert.doesNotMatch(await cause('services: kubelet not running', answers, { node }), /scsiHardware/);
    }
    assert.equal(
      await cause('services: etcd not running', { serviceState: async () => 'Running: Health check successful' }),
      '',
    );
  });

  it('is not guessed from questions without an answer', async () =>
    assert.equal(await cause('services: etcd not running', {}), ''));
});

describe('the wait for new nodes', () => {
  function step(kind: keyof EngineEvent, type: string): EngineEvent {
    const resource = { custom: true, parent: 'urn:pulumi:s::p::prox-ops:node:TalosNode::n1' };
    const metadata = {
      op: 'create',
      type,
      urn: `urn:pulumi:s::p::prox-ops:node:TalosNode$${type}::n1-${type.startsWith('talos') ? 'config' : 'vm'}`,
      new: resource,
    };
    return { sequence: 0, timestamp: 0, [kind]: { metadata } };
  }

  /** Watches for 90 seconds. */
  async function watched(event: EngineEvent, answer: Promise<JoinProgress>, node: NodePlan = NODE) {
    const [clock, over] = [new VirtualClock(), new AbortController()];
    const [reports, hints]: [LoggedEvent[], string[]] = [[], []];
    const log = {
      emit: (one: object) => reports.push(one as LoggedEvent),
      hint: (_: string, text: string) => hints.push(text),
    };
    const ends: string[] = [];
    const procedure = { started: () => undefined, ended: (name: string, how: string) => ends.push(`${name} ${how}`) };
    const watch = new BuildWatch([node], false, { log, procedure, clock, diagnose: () => answer });
    watch.add(event);
    watch.start(over.signal);
    await clock.run(clock.delay(90_000));
    over.abort();
    return { watch, reports, hints, ends };
  }

  const silent = Promise.resolve({ reported: 'no answer', cause: 'Check the VLAN.' });
  const configuring = step('resourcePreEvent', CONFIGURATION_TYPE);

  it('names a cause once, and again if the update fails', async () => {
    const { watch, hints } = await watched(configuring, silent);
    assert.deepEqual([hints.length, watch.lastWords()], [1, ['n1 did not join: no answer. Check the VLAN.']]);
  });

  it('replaces its report when the VM exists, so that no delayed line says the opposite', async () => {
    const { watch, reports } = await watched(step('resourcePreEvent', VM_TYPE), silent);
    watch.add(step('resOutputsEvent', VM_TYPE));
    const [before, now] = reports.slice(-2).map((one) => 'message' in one && one.message);
    assert.deepEqual(
      [before, now],
      ['waiting for Proxmox to create its VM', 'waiting for it to boot and take its configuration'],
    );
  });

  it('does not wait for a VM whose creation has not begun, and gives that node no outcome', async () => {
    const { watch, reports, ends } = await watched({ sequence: 0, timestamp: 0 }, silent);
    watch.end(false);
    assert.deepEqual([reports, ends], [[], []]);
  });

  it('ends a node once, when it has joined or when the update has failed', async () => {
    const joined = await watched(step('resOutputsEvent', HEALTH_GATE_TYPE), silent);
    const failed = await watched(configuring, silent);
    for (const { watch } of [joined, failed]) watch.end(false);
    assert.deepEqual([joined.ends, failed.ends], [['n1 changed'], ['n1 unfinished']]);
  });

  it('reports although the machine keeps its answer back', async () => {
    assert.equal((await watched(configuring, new Promise(() => undefined))).reports.length, 4);
  });

  it('shows in the live view, and in no comparison of transcripts', async () => {
    const { reports, hints } = await watched(configuring, silent);
    const picture = new Picture();
    reports.forEach((one) => picture.add(one));
    assert.match(picture.text({ columns: 100, rows: 24 }), /n1 +waiting .*: no answer/);
    const lines = [...hints, ...reports.map((one) => JSON.stringify(one))].map((text) => `12:00:00 ${text}`);
    assert.deepEqual(wordingOf(lines.join('\n'))[0]?.log, []);
  });

  it('does not blame the network of a worker that waits for a control plane', async () => {
    const configured = step('resOutputsEvent', CONFIGURATION_TYPE);
    assert.deepEqual((await watched(configured, silent, { ...NODE, role: 'worker' })).hints, []);
  });

  it('may be ended at once, unless a VM is being created', async () => {
    const { watch } = await watched(configuring, silent);
    assert.equal(watch.onlyWaits, true);
    watch.add(step('resourcePreEvent', VM_TYPE));
    assert.equal(watch.onlyWaits, false);
  });
});
