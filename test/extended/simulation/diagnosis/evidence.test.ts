import assert from 'node:assert/strict';
import type { WayOut } from '@prox-ops/operations/runtime/findings/finding';
import { BadDay } from '../../../simulation/histories/badDays/badDay';
import { UNKNOWN_FAULTS } from '../../../simulation/histories/badDays/unknownFaults';
import type { Session } from '../../../simulation/world/session';
import { TROUBLES } from './troubles';

const DESTROYS = /--replace|qm (stop|destroy)|prox-ops destroy|rebuild|backup(?!=)/;

function wait({ site }: BadDay, minutes: number): Promise<void> {
  return site.inProxmox(() => site.site.world.clock.delay(minutes * 60_000));
}

/** The machine of this node gives other answers, until it gets a new VM. */
function answering(day: BadDay, node: string, answers: Partial<Record<keyof Session['talos'], unknown>>): void {
  const { world } = day.site.site;
  const [{ onSession }, vm] = [world, world.machines.of(node)];
  world.onSession = (session) => {
    onSession(session);
    const talos = session.talos as unknown as Record<string, (address: string, ...rest: unknown[]) => unknown>;
    for (const [name, answer] of Object.entries(answers)) {
      const usual = talos[name]!;
      talos[name] = async (address, ...rest) => (world.machines.at(address) === vm ? answer : usual(address, ...rest));
    }
  };
}

async function firstWay({ site }: BadDay): Promise<WayOut> {
  const { status, situation, printed } = await site.readStatus();
  return (status?.causes ?? situation?.causes)?.[0]?.next ?? assert.fail(printed);
}

/** A script that runs the commands of the first advice every quarter of an hour. @returns what it has run. */
async function unattended(day: BadDay, rounds: number): Promise<string[]> {
  const ran: string[] = [];
  for (let round = 0; round < rounds; round++) {
    await wait(day, 15);
    const { status } = await day.site.readStatus();
    const { first = [], command, host } = status?.causes?.[0]?.next ?? {};
    for (const words of command ? [...first, command] : []) {
      const { exitCode, output } = await (words[0] === 'qm'
        ? day.site.shell(words, host)
        : day.site.run(words.slice(1)));
      assert.equal(exitCode, 0, output);
      ran.push(words.join(' '));
    }
  }
  return ran;
}

describe('a machine that does not answer', function () {
  this.timeout(120_000);

  /** The VM of w2 stays silent in every boot. @param arp what its neighbours know about its address. */
  async function silent(arp: string): Promise<BadDay> {
    const day = await BadDay.start();
    await wait(day, 60);
    const { machines } = day.site.site.world;
    const vm = machines.of('w2')!;
    machines.hasUplink = (one) => one !== vm;
    answering(day, 'c2', { readFile: arp && `${vm.address} 0x1 ${arp} * eth0` });
    await day.site.inProxmox(() => machines.followUplinks());
    return day;
  }
  const NO_ANSWER = '0x0 00:00:00:00:00:00';

  it('is restarted by a script, and replaced in one step once it is shown to be dead', async () => {
    const day = await silent(NO_ANSWER);
    assert.deepEqual(await unattended(day, 1), ['qm reset 112']);
    assert.match((await firstWay(day)).text, /^w2 was restarted, and may still be booting/);
    await wait(day, 10);
    assert.match(await day.status(), /w2 is still dead 1\d minutes after a restart, .* c2 works on the same host/);
    assert.deepEqual(await unattended(day, 2), ['qm stop 112', 'prox-ops roll --replace w2']);
    assert.deepEqual([...day.site.flaws(), ...day.site.violations()], []);
  });

  const DOUBTS: Record<string, [arp: string, arrange?: (day: BadDay) => void]> = {
    'another device answers for its address': ['0x2 02:00:00:aa:bb:cc'],
    'no neighbour knows its address': [''],
    'it is alone in its VLAN': [
      NO_ANSWER,
      ({ site }) => (site.proxmox.site.vms.find(112)!.config['net0'] += ',tag=30'),
    ],
    'its NIC is disconnected': [
      NO_ANSWER,
      ({ site }) => (site.proxmox.site.vms.find(112)!.config['net0'] += ',link_down=1'),
    ],
  };
  for (const [doubt, [arp, arrange]] of Object.entries(DOUBTS))
    it(`is restarted once, and keeps its VM if ${doubt}`, async () => {
      const day = await silent(arp);
      arrange?.(day);
      assert.deepEqual(await unattended(day, 3), ['qm reset 112']);
      const { text } = await firstWay(day);
      assert.match(text, /^A restart has not helped\. The cause is not known\./);
      assert.doesNotMatch(text, DESTROYS);
    });
});

describe('an option of a VM that was changed manually', function () {
  this.timeout(120_000);

  const CHANGES: [setting: string, key: string, added: string][] = [
    ['net0.link_down', 'net0', 'link_down=1'],
    ['net0.rate', 'net0', 'rate=0.001,tag=30'],
    ['net0.mtu', 'net0', 'mtu=576'],
    ['system.mbps_rd', 'scsi0', 'mbps_rd=1'],
    ['cpulimit', 'cpulimit', '0.01'],
    ['usb0', 'usb0', 'host=1a86:55d4'],
  ];

  it('is a sign of a node that is down, and is set back in Proxmox', async () => {
    const day = await BadDay.start();
    await day.inject('w3', { breaks: ['network'] });
    const { byHand, site } = day.site.proxmox;
    const { config } = site.vms.find(113)!;
    for (const [setting, key, added] of CHANGES) {
      await day.site.inProxmox(() => byHand.edit(113, { [key]: [config[key] ?? [], added].flat().join(',') }));
      const printed = await day.status();
      for (const text of [printed, await day.health('w3')]) {
        assert.match(text, new RegExp(`Proxmox, now: VM 113 was changed manually: ${setting} is`));
        assert.doesNotMatch(text, DESTROYS);
      }
      const { command = [], host } = (await day.site.readStatus()).status!.manualChanges[0]!.ways.undo;
      assert.deepEqual(command.slice(0, 3), ['qm', 'set', '113'], printed);
      const { exitCode, output } = await day.site.shell(command, host);
      assert.equal(exitCode, 0, output);
      assert.deepEqual((await day.site.readStatus()).status!.manualChanges, [], command.join(' '));
    }
  });

  it('keeps a machine from counting as dead', async () => {
    const day = await BadDay.start();
    await wait(day, 60);
    await day.site.shell(['qm', 'set', '113', '--cpulimit', '0.01'], 'loki');
    await day.inject('w3', { breaks: ['network'] });
    assert.deepEqual(await unattended(day, 3), ['qm reset 113']);
    assert.doesNotMatch(await day.status(), DESTROYS);
  });
});

describe('a machine that answers, and does not work', function () {
  this.timeout(120_000);

  async function broken(kind: keyof typeof TROUBLES, node: string, oneControlPlane?: true): Promise<BadDay> {
    const day = await BadDay.start(oneControlPlane && { oneControlPlane });
    await TROUBLES[kind].make(day.site, [node]);
    await wait(day, 2);
    return day;
  }

  for (const [kind, node, isOnly] of [
    ['not ready', 'w2'],
    ['pressure', 'w2'],
    ['api server down', 'c2'],
    ['etcd member down', 'c2'],
    ['api server down', 'c1', true],
    ['etcd member down', 'c1', true],
  ] as const)
    it(`gets at most a restart, which is not refused: ${kind} on ${node}`, async () => {
      const day = await broken(kind, node, isOnly);
      const printed = await day.status();
      assert.match(printed, /The cause is not known/);
      assert.doesNotMatch(printed, DESTROYS);
      const [, host, line = ''] = /find no cause(?:, run on (\w+):|: npx prox-ops) (.+)/.exec(printed) ?? [];
      const { exitCode, output } = await (host ? day.site.shell(line.split(' '), host) : day.run(line));
      assert.ok(host ? exitCode === 0 : exitCode !== 2 && exitCode !== 1, `${printed}\n${output}`);
    });

  it('is not restarted while etcd needs it', async () => {
    const day = await broken('api server down', 'c2');
    await day.site.shell(['qm', 'stop', '103'], 'loki');
    const printed = await day.status();
    assert.match(printed, /Keep c2 running, because etcd needs it/);
    assert.doesNotMatch(printed, /reboot/);
  });

  it('gets a new VM if Talos reports its system volume as failed, unless a key server may be why', async () => {
    const day = await broken('not ready', 'w2');
    const volume = { id: 'EPHEMERAL', phase: 'failed', disk: '/dev/sda', error: 'error probing: bad superblock' };
    answering(day, 'w2', { volumes: [volume] });
    assert.match(await day.status(), /bad superblock" for the volume EPHEMERAL of w2\)[^]*roll --replace w2/);
    answering(day, 'w2', { volumes: [{ ...volume, encryption: { keys: ['kms'] } }] });
    assert.doesNotMatch(await day.status(), DESTROYS);
  });

  it('gets a new VM for medium errors of its system disk, also after a reboot has failed', async () => {
    const day = await BadDay.start();
    const repair = await day.inject('c3', UNKNOWN_FAULTS['the system disk has medium errors'].symptoms);
    const advice =
      /First check the disks of loki.*\n.*medium errors of its system disk sda\): npx prox-ops roll --replace c3/;
    assert.match(await day.status(), advice);
    assert.equal((await day.run('reboot c3')).exitCode, 4);
    const printed = await day.status();
    assert.match(printed, advice);
    assert.doesNotMatch(printed, /finish its work/);
    assert.match(await day.health('c3'), advice);
    const { machines } = day.site.site.world;
    const [{ onBoot }, old] = [machines, machines.of('c3')];
    machines.onBoot = (vm) => {
      onBoot(vm);
      if (vm.name === 'c3' && vm !== old) machines.symptoms.delete('c3');
    };
    const replaced = await day.run('roll --replace c3');
    assert.equal(replaced.exitCode, 0, replaced.printed);
    assert.doesNotMatch(replaced.printed, /itself is healthy/);
    await repair();
    assert.match(await day.status(), /All nodes are up to date/);
  });

  const CRASHES = 'Waiting: Error running Containerd(etcd), going to restart forever: exit code 2';
  const CORRUPT = '{"level":"fatal","msg":"failed to read WAL, cannot be repaired","error":"walpb: crc mismatch"}';
  const NO_PORT = '{"level":"fatal","msg":"discovery failed","error":"bind: address already in use"}';

  it('gets a new VM only while corruption is why its etcd ends', async () => {
    const day = await broken('etcd member down', 'c2');
    answering(day, 'c2', { serviceState: 'Running: Health check failed', logs: [CORRUPT] });
    assert.doesNotMatch((await firstWay(day)).text, DESTROYS);
    answering(day, 'c2', { serviceState: CRASHES, logs: [CORRUPT, NO_PORT] });
    assert.doesNotMatch((await firstWay(day)).text, DESTROYS);
    answering(day, 'c2', { logs: [NO_PORT, CORRUPT] });
    assert.match(await day.status(), /etcd on c2 reports "walpb: crc mismatch"\): npx prox-ops roll --replace c2/);
    assert.deepEqual(await unattended(day, 2), ['prox-ops roll --replace c2']);
  });

  it('comes from a backup if it is the only control plane, and its etcd is corrupt', async () => {
    const day = await broken('etcd member down', 'c1', true);
    answering(day, 'c1', { serviceState: CRASHES, logs: [CORRUPT] });
    assert.match((await firstWay(day)).text, /backups of c1, restore them .*crc mismatch.*\n.*prox-ops destroy/);
  });
});
