import assert from 'node:assert/strict';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { TalosCli, TalosError } from '../../../../operations/src/clients/talos';
import {
  parseDataDisk,
  parseEtcdStatus,
  parseExtensions,
  parseLinks,
  parseMachineStatus,
  parseMembers,
  parseVolumes,
  UnexpectedOutput,
} from '../../../../operations/src/clients/talosOutput';
import { temporaryFolder } from '../../../tools/fakes';

const CONFIG = 'contexts:\n  test:\n    key: c2VjcmV0\n';

describe('the links that talosctl prints', () => {
  it('have their current MAC address if they have no permanent one', () => {
    const spec = { permanentAddr: '', hardwareAddr: 'BC:24:11:00:00:01' };
    assert.equal(parseLinks(JSON.stringify({ spec }))[0]?.mac, 'bc:24:11:00:00:01');
  });
});

describe('the volumes that talosctl prints', () => {
  it('are on the disk of their partition, on a whole disk, or on none', () => {
    const volumes = [
      ['EPHEMERAL', { phase: 'ready', type: 'partition', location: '/dev/sda4', parentLocation: '/dev/sda' }],
      ['u-data', { phase: 'ready', type: 'disk', location: '/dev/sdb' }],
      ['u-scratch', { phase: 'ready', type: 'directory', location: '/var/mnt/scratch' }],
    ].map(([id, spec]) => JSON.stringify({ metadata: { id }, spec }, undefined, 4));
    assert.deepEqual(parseVolumes(volumes.join('\n')), [
      { id: 'EPHEMERAL', phase: 'ready', disk: '/dev/sda' },
      { id: 'u-data', phase: 'ready', disk: '/dev/sdb' },
      { id: 'u-scratch', phase: 'ready', disk: '' },
    ]);
  });
});

describe('the contents of the data disk that talosctl prints', () => {
  const printed = (objects: [id: string, spec: object][]): string =>
    objects.map(([id, spec]) => JSON.stringify({ metadata: { id }, spec }, undefined, 4)).join('\n');
  const discovered = printed([
    ['sda4', { name: 'xfs', uuid: 'a4', label: 'EPHEMERAL', parent: 'sda' }],
    ['sdb', { name: 'gpt', uuid: 'b0' }],
    ['sdb1', { name: 'lvm2-pv', label: 'b1', parent: 'sdb' }],
    ['sdb2', { parent: 'sdb' }],
    ['sdb3', { name: 'swap', uuid: 'new-at-each-boot', parent: 'sdb' }],
    ['sdc', { name: 'ext4', uuid: 'c0' }],
  ]);

  const byId = (id: string) => ({
    symlinks: ['/dev/disk/by-diskseq/12', `/dev/disk/by-id/scsi-0QEMU_QEMU_HARDDISK_${id}`],
  });
  for (const id of ['data', 'drive-scsi1'])
    it(`have a UUID, and are not on the system disk or on a volume of a pod, if the link ends with ${id}`, () => {
      // Longhorn attaches its volumes as iSCSI disks.
      const disks = printed([
        ['sda', byId('drive-scsi0')],
        ['sdb', byId(id)],
        ['sdc', { transport: 'iscsi', serial: 'beaf11' }],
      ]);
      assert.deepEqual(parseDataDisk(disks, discovered), ['b0', 'b1']);
    });
});

describe('talosctl client', () => {
  const folder = temporaryFolder();
  let talos: TalosCli;

  beforeEach(() => void (talos = new TalosCli(CONFIG, join(folder.path, 'talosctl'))));

  /** A fake talosctl that records its call, and then runs `script`. */
  const program = (script: string): void => {
    const record = `const fs = require('node:fs'); const args = process.argv.slice(2);
      const file = args[args.indexOf('--talosconfig') + 1];
      const has = args.includes('--talosconfig');
      fs.writeFileSync('${folder.path}/call.json', JSON.stringify({ args, config: has && fs.readFileSync(file, 'utf8'),
        mode: has && (fs.statSync(file).mode & 0o777), dirMode: has && (fs.statSync(require('node:path').dirname(file)).mode & 0o777) }));`;
    writeFileSync(join(folder.path, 'talosctl'), `#!${process.execPath}\n${record}\n${script}\n`, { mode: 0o755 });
  };
  const call = (): { args: string[]; config: string; mode: number; dirMode: number } =>
    JSON.parse(readFileSync(join(folder.path, 'call.json'), 'utf8'));
  const prints = (text: string): void => program(`process.stdout.write(${JSON.stringify(text)});`);

  it('passes the talosconfig in a private temporary file, and no secrets in the arguments (I7)', async () => {
    prints('{"version":{"tag":"v1.13.0"}}\n');
    assert.equal(await talos.version('10.0.0.1'), 'v1.13.0');
    const { args, config, mode, dirMode } = call();
    assert.deepEqual([config, mode, dirMode], [CONFIG, 0o600, 0o700]);
    assert.equal(args.join(' ').includes('c2VjcmV0'), false);
    const file = args[args.indexOf('--talosconfig') + 1] ?? '';
    assert.equal(existsSync(file), false);
    assert.equal(existsSync(join(file, '..')), false);
  });

  for (const [logged, trouble] of [
    ['writing /boot/grub/grub.cfg to disk', 'half-installed'],
    ['updating EFI variables', 'half-installed'],
    ['running pre-flight checks', 'other'],
  ])
    it(`calls a failed installation ${trouble} if the installer has logged: ${logged}`, async () => {
      const lines = [logged, 'a', 'b', 'c', 'd', 'upgrade failed with exit code 1'].map((line) => `10.0.0.1: ${line}`);
      program(`process.stderr.write(${JSON.stringify(lines.join('\n'))}); process.exitCode = 1;`);
      await assert.rejects(talos.upgrade('10.0.0.1', 'installer'), { trouble });
    });

  it('reports the errors and keys of volumes, and those that are ready but not mounted', async () => {
    const ready = { phase: 'ready', type: 'partition', parentLocation: '/dev/sdb' };
    const specs = {
      'u-data': { ...ready, configuredEncryptionKeys: ['nodeID'], encryptionLockedToState: true },
      'u-late': ready,
      'u-large': { phase: 'failed', errorMessage: '1 have not enough space' },
    };
    const volumes = Object.entries(specs).map(([id, spec]) => JSON.stringify({ metadata: { id }, spec }));
    const mounts = JSON.stringify({ metadata: { id: 'u-data' } });
    const answers = { volumestatuses: volumes.join('\n'), 'mountstatuses.block.talos.dev': mounts };
    program(`process.stdout.write(${JSON.stringify(answers)}[args[1]]);`);
    const encryption = { keys: ['nodeID'], lockedToState: true, unwritten: [] };
    assert.deepEqual(await talos.volumes('10.0.0.1'), [
      { id: 'u-data', phase: 'ready', disk: '/dev/sdb', encryption },
      { id: 'u-late', phase: 'ready', disk: '/dev/sdb', unmounted: true },
      { id: 'u-large', phase: 'failed', disk: '', error: '1 have not enough space' },
    ]);
  });

  it('takes lockToState from the configuration if Talos does not report the key in use, like 1.11', async () => {
    const spec = { phase: 'ready', configuredEncryptionKeys: ['nodeID'] };
    const volumestatuses = JSON.stringify({ metadata: { id: 'r-data' }, spec });
    for (const lockToState of [true, false]) {
      const document = { kind: 'RawVolumeConfig', name: 'data', encryption: { keys: [{ nodeID: {}, lockToState }] } };
      const machineconfig = JSON.stringify({ spec: JSON.stringify(document) });
      program(`process.stdout.write(${JSON.stringify({ volumestatuses, machineconfig })}[args[1]]);`);
      assert.equal((await talos.volumes('10.0.0.1'))[0]?.encryption?.lockedToState, lockToState);
    }
  });

  it('takes the active configuration for the stored one, unless another was written since the boot', async () => {
    for (const ids of [['persistent', 'v1alpha1'], ['v1alpha1']]) {
      prints(ids.map((id) => JSON.stringify({ metadata: { id }, spec: id })).join('\n'));
      assert.equal(await talos.machineConfiguration('10.0.0.1', 'stored'), ids[0]);
    }
  });

  it('reports the loop devices that hold a volume group', async () => {
    const found = { loop0: 'squashfs', loop7: 'lvm2-pv', sdb: 'lvm2-pv' };
    prints(
      Object.entries(found)
        .map(([id, name]) => JSON.stringify({ metadata: { id }, spec: { name } }))
        .join('\n'),
    );
    assert.deepEqual(await talos.loopPools('10.0.0.1'), ['/dev/loop7']);
  });

  it('sends the request directly to the node', async () => {
    prints('{"version":{"tag":"v1.13.0"}}\n');
    await talos.version('10.0.0.1');
    const { args } = call();
    assert.equal(args[args.indexOf('--endpoints') + 1], '10.0.0.1');
    assert.equal(args[args.indexOf('--nodes') + 1], '10.0.0.1');
  });

  it('throws if talosctl exits with 0, but prints only a warning', async () => {
    program(`process.stderr.write('WARNING: 1 error occurred: 10.0.0.1: rpc error: code = Unavailable\\n');`);
    await assert.rejects(talos.machineStatus('10.0.0.1'), UnexpectedOutput);
    await assert.rejects(talos.etcdMembers('10.0.0.1'), UnexpectedOutput);
    await assert.rejects(talos.version('10.0.0.1'), UnexpectedOutput);
  });

  it('distinguishes unreachable, foreign and missing', async () => {
    const failing = async (text: string): Promise<string> => {
      program(`process.stderr.write(${JSON.stringify(text)}); process.exit(1);`);
      const error: unknown = await talos.machineStatus('10.0.0.1').catch((thrown: unknown) => thrown);
      assert.ok(error instanceof TalosError, String(error));
      return error.trouble;
    };
    assert.equal(await failing('rpc error: code = Unavailable desc = connection refused'), 'unreachable');
    assert.equal(
      await failing('tls: failed to verify certificate: x509: certificate signed by unknown authority'),
      'foreign',
    );
    assert.equal(await failing('error reading server preface: remote error: tls: certificate required'), 'foreign');
    // A machine whose Talos API is about to start or stop.
    const reset =
      'authentication handshake failed: read tcp 10.0.0.9:46298->10.0.0.1:50000: read: connection reset by peer';
    for (const reason of [reset, 'authentication handshake failed: EOF'])
      assert.equal(await failing(`rpc error: code = Unavailable desc = "transport: ${reason}"`), 'unreachable');
    for (const ofRegistry of ['dial tcp 192.0.2.1:443: i/o timeout', 'x509: certificate signed by unknown authority'])
      assert.equal(await failing(`rpc error: code = Unknown desc = failed to pull image "a": ${ofRegistry}`), 'other');
    assert.equal(await failing('rpc error: code = NotFound desc = no such member'), 'not-found');
    assert.equal(await failing('rpc error: code = PermissionDenied desc = not authorized'), 'other');
  });

  it('reports why there is no connection without the frames that Go puts around it', async () => {
    const reason = 'dial tcp 10.0.0.1:50000: connect: connection refused';
    const text = `rpc error: code = Unavailable desc = connection error: desc = "transport: Error while dialing: ${reason}"`;
    program(`process.stderr.write(${JSON.stringify(text)}); process.exit(1);`);
    await assert.rejects(talos.machineStatus('10.0.0.1'), ({ message }: Error) => message.endsWith(`: ${reason}`));
  });

  it('uses no talosconfig for a machine in maintenance mode', async () => {
    prints(
      '{\n    "metadata": {},\n    "node": "",\n    "spec": {"stage": "maintenance", "status": {"ready": true}}\n}\n',
    );
    assert.equal((await talos.maintenanceStatus('10.0.0.1')).stage, 'maintenance');
    assert.ok(call().args.includes('--insecure'));
    assert.equal(call().args.includes('--talosconfig'), false);
  });

  it('reports what to do if talosctl is missing', async () => {
    await assert.rejects(talos.version('10.0.0.1'), /install talosctl.*PROX_OPS_TALOSCTL/);
  });

  it('ends a pull when its signal is aborted', async () => {
    program('setInterval(() => undefined, 1000);');
    const stop = new AbortController();
    const pulled = talos.pullImage('10.0.0.1', 'installer', 'system', 3600, stop.signal);
    stop.abort();
    await assert.rejects(pulled, /^TalosError: talosctl image pull installer/);
  });

  it('passes the reboot mode to an upgrade', async () => {
    prints('');
    await talos.upgrade('10.0.0.1', 'installer', 'powercycle');
    assert.equal(call().args.slice(0, 5).join(' '), 'upgrade --image installer --reboot-mode powercycle');
  });

  it('does not wait for a reboot', async () => {
    prints('');
    await talos.reboot('10.0.0.1', 'powercycle');
    assert.equal(call().args.slice(0, 4).join(' '), 'reboot --mode powercycle --wait=false');
  });

  describe('output', () => {
    const members = [
      'NODE       ID                 HOSTNAME   PEER URLS               CLIENT URLS             LEARNER',
      '10.0.0.1   c2bd1d1e7d7b9a01   c1         https://10.0.0.1:2380   https://10.0.0.1:2379   false',
      '10.0.0.1   ffffffffffffffff              https://10.0.0.2:2380                           true',
      '',
    ].join('\n');

    it('members have complete ids, and an empty name if they never started', () => {
      assert.deepEqual(parseMembers(members), [
        { id: 'c2bd1d1e7d7b9a01', hostname: 'c1', peerUrls: ['https://10.0.0.1:2380'], learner: false },
        { id: 'ffffffffffffffff', hostname: '', peerUrls: ['https://10.0.0.2:2380'], learner: true },
      ]);
    });

    it('the etcd status may have spaces in its cells', () => {
      const text = [
        'NODE       MEMBER             DB SIZE   IN USE            LEADER             RAFT INDEX   RAFT TERM   RAFT APPLIED INDEX   LEARNER   PROTOCOL   STORAGE   ERRORS',
        '10.0.0.1   c2bd1d1e7d7b9a01   2.0 MB    1.0 MB (50.00%)   c2bd1d1e7d7b9a01   1234         2           1230                 false     3.6.0      3.6.0     NOSPACE, CORRUPT',
        '',
      ].join('\n');
      assert.deepEqual(parseEtcdStatus(text), {
        id: 'c2bd1d1e7d7b9a01',
        leader: 'c2bd1d1e7d7b9a01',
        raftIndex: 1234,
        raftAppliedIndex: 1230,
        raftTerm: 2,
        learner: false,
        errors: 'NOSPACE, CORRUPT',
        size: 2_000_000,
        used: 1_000_000,
        version: '3.6',
        storageVersion: '3.6',
      });
    });

    it('a table with other columns causes an error', () => {
      assert.throws(() => parseMembers('NODE   NAME\na   b\n'), /UnexpectedOutput: .*ID, HOSTNAME/);
      assert.throws(() => parseMembers(''), UnexpectedOutput);
    });

    it('several JSON objects are parsed in their order', () => {
      const one = (name: string, version: string): string =>
        `{\n    "node": "10.0.0.1",\n    "spec": {\n        "metadata": {\n            "name": "${name}",\n            "version": "${version}"\n        }\n    }\n}\n`;
      assert.deepEqual(parseExtensions(one('drbd', '9') + one('schematic', 'abc')), [
        { name: 'drbd', version: '9' },
        { name: 'schematic', version: 'abc' },
      ]);
      assert.equal(parseMachineStatus(''), undefined);
      assert.throws(() => parseExtensions('{broken'), UnexpectedOutput);
    });

    it('the machine status has the reasons why it is not ready', () => {
      const status =
        '{"spec":{"stage":"booting","status":{"ready":false,"unmetConditions":[{"name":"services","reason":"kubelet not running"}]}}}';
      assert.deepEqual(parseMachineStatus(status), {
        stage: 'booting',
        ready: false,
        unmet: ['services: kubelet not running'],
      });
    });
  });
});
