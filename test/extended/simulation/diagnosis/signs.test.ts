import assert from 'node:assert/strict';
import { BadDay } from '../../../simulation/histories/badDays/badDay';
import { UNKNOWN_FAULTS } from '../../../simulation/histories/badDays/unknownFaults';

const OUT_OF_MEMORY = UNKNOWN_FAULTS['the API server runs out of memory'];
const NO_CONNECTIONS = UNKNOWN_FAULTS['the table of connections is full'];

/** The lines below the heading, without their times. */
const quoted = (text: string): string[] =>
  [...text.matchAll(/^ {2}([\w -]+), (?:now|\S+ ago): (.*)/gm)].map(([, source, words]) => `${source}: ${words}`);

describe('what the systems report', () => {
  it('is not asked for in a sound cluster, but for one list of reboots', async () => {
    const day = await BadDay.start();
    const asked: string[] = [];
    day.site.site.world.trouble = ({ request }) => (asked.push(request), {});
    assert.doesNotMatch(await day.status(), /What the systems report/);
    assert.deepEqual(
      asked.filter((request) => /talosctl (logs|service|read \/proc\/(net|mem))|\/events/.test(request)),
      ['GET /api/v1/events'],
    );
  });

  it('is the same in status and health while the Kubernetes API is down, the most telling first', async () => {
    const day = await BadDay.start({ oneControlPlane: true });
    await day.inject('c1', OUT_OF_MEMORY.symptoms);
    const lines = quoted(await day.status());
    assert.deepEqual(lines, [
      'static pod: kube-apiserver has ended with exit code 137 (OOMKilled, restart 14).',
      'kernel: Out of memory: Killed process 2811 (kube-apiserver) total-vm:4404820kB, anon-rss:2843712kB (5 times)',
      'Talos: staticPods: kube-system/kube-apiserver-c1 not ready',
    ]);
    assert.deepEqual([quoted(await day.health()), quoted(await day.health('c1'))], [lines, lines]);
  });

  it('is shown by a failed step, and by status for the node that it has left unfinished', async () => {
    const day = await BadDay.start();
    const repair = day.injectAtBoot('w2', NO_CONNECTIONS.symptoms);
    const { exitCode, printed } = await day.run('roll --replace w2');
    const status = await day.status();
    assert.equal(exitCode, 4, printed);
    assert.match(printed, NO_CONNECTIONS.fact);
    assert.match(status, /has not finished w2/);
    assert.match(status, NO_CONNECTIONS.fact);
    await repair();
    await day.followAdvice();
  });

  it('has the stopped VM of an unfinished node', async () => {
    const day = await BadDay.start();
    day.injectAtBoot('w2', { breaks: ['power'] });
    await day.run('reboot w2');
    assert.deepEqual(quoted(await day.status()), ['Proxmox: VM 112 is stopped.']);
  });

  it('leaves out only what is refused or never answered', async () => {
    const day = await BadDay.start();
    await day.inject('c2', OUT_OF_MEMORY.symptoms);
    const { world } = day.site.site;
    world.trouble = ({ request }) => {
      if (request.startsWith('talosctl logs kernel')) return { late: 3_600_000 };
      return /\/tasks\?|\/events|read \/proc\/net/.test(request) ? { answer: 'refused' } : {};
    };
    const began = world.clock.now();
    const status = await day.status();
    assert.match(status, /OOMKilled/);
    assert.doesNotMatch(status, /kernel/);
    // The owner waits for two minutes before each command.
    assert.ok(world.clock.now() - began < 150_000);
  });

  it('has no secret, and no output of an application', async () => {
    const day = await BadDay.start();
    await day.inject('w2', {
      exits: { cni: { reason: 'Error', exitCode: 1, message: 'hunter2' } },
      kernel: ['err: CIFS: bad option password=hunter2', 'err: the token abcdef.0123456789abcdef'],
      events: [{ pod: 'cni', reason: 'Unhealthy', message: 'Liveness probe failed: hunter2' }],
    });
    const text = (await day.status()) + (await day.health('w2'));
    assert.match(text, /CIFS: bad option.*kubectl logs -n kube-system cni-\d+ -c cni --previous/s);
    assert.doesNotMatch(text, /hunter2|0123456789abcdef/);
  });

  it('blames no other device if a person has given the VM another MAC address', async () => {
    const day = await BadDay.start();
    const mac = '02:00:00:12:34:56';
    day.site.proxmox.site.vms.find(112)!.config['net0'] = `virtio=${mac},bridge=vmbr0`;
    await day.inject('w2', { breaks: ['network'], arp: mac });
    assert.match(await day.status(), new RegExp(`${mac} .*which is the right one`));
  });
});
