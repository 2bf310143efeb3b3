import assert from 'node:assert/strict';
import { BadDay } from '../../../simulation/histories/badDays/badDay';
import { nodeInLease } from '../../../simulation/oneNodeFirst';

const [OLD, NEW] = ['v1.12.4', 'v1.12.5'];
const MINUTE = 60_000;

describe('a node that has to come back', () => {
  let day: BadDay;

  const world = () => day.site.site.world;
  const isInService = (node: string): boolean =>
    world().machines.serves(node) &&
    !world().api.at(`/api/v1/nodes/${node}`).spec.unschedulable &&
    !nodeInLease(world());
  const talosOf = (node: string) => world().machines.of(node)?.release.talos;
  const failTemplates = () => (world().buildTemplate = () => Promise.reject(new Error('no space left on device')));

  async function exits(expected: number | 'killed', line: string, killedAt?: number): Promise<string> {
    const { exitCode, printed } = await day.run(line, killedAt);
    assert.equal(exitCode, expected, printed);
    return printed;
  }

  beforeEach(async () => {
    day = await BadDay.start();
    await exits(0, `release ${NEW} --kubernetes v1.34.1`);
  });

  afterEach(() => assert.deepEqual(day.site.violations(), []));

  it('is rolled back when it does not boot, without the templates of the release that it leaves', async () => {
    failTemplates();
    world().machines.nextDefect = 'boot';
    await exits(4, 'roll --nodes w2');
    await exits(0, 'rollback w2');
    assert.deepEqual([isInService('w2'), talosOf('w2')], [true, OLD]);
  });

  it('is finished before the templates, which then fail', async () => {
    await exits('killed', 'roll --nodes w2', 4);
    assert.ok(!isInService('w2'));
    failTemplates();
    assert.match(await exits(2, 'roll'), /could not be prepared/);
    assert.deepEqual([isInService('w2'), talosOf('w2')], [true, NEW]);
  });

  it('returns to service while its new VM waits for the template of yet another release', async () => {
    day.edit({ 'rollout.strategy': 'replace' });
    await exits('killed', 'roll --nodes w2', 3);
    assert.ok(!isInService('w2'));
    await exits(0, 'release v1.12.8 --kubernetes v1.34.1');
    const served: boolean[] = [];
    world().buildTemplate = async () => void served.push(isInService('w2'));
    await exits(0, 'roll --nodes w2');
    assert.deepEqual([new Set(served), talosOf('w2')], [new Set([true]), 'v1.12.8']);
  });

  describe('while another node violates a policy', () => {
    const interfaces = [{ interface: 'eth1', addresses: ['127.99.0.9/24'] }];
    const violate = () => day.edit({ 'nodes.w3.patches': [{ machine: { network: { interfaces } } }] });

    it('is finished, and the rollout stays blocked', async () => {
      await exits('killed', 'roll --nodes w2', 4);
      violate();
      assert.match(await exits(2, 'roll'), /addresses-in-networks: w3[^]*only finished w2/);
      assert.deepEqual([isInService('w2'), talosOf('w2'), talosOf('c1')], [true, NEW, OLD]);
    });

    it('is rolled back, unlike that node', async () => {
      await exits(0, 'roll --nodes w2,w3');
      violate();
      await exits(0, 'rollback w2');
      assert.match(await exits(2, 'rollback w3'), /addresses-in-networks: w3/);
      assert.deepEqual([talosOf('w2'), talosOf('w3')], [OLD, NEW]);
    });
  });

  it('is rolled back while the state has the old installer of the first control plane, as 0.11.0 has left it', async () => {
    await exits(0, 'roll --nodes c1,w2');
    const { backend } = day.site.site;
    backend.entries = backend.entries.map((entry) => {
      const text = entry.urn.endsWith('::c1-config') && (entry.inputs['machineConfigurationInput'] as string);
      if (!text) return entry;
      assert.ok(text.includes(`:${NEW}`));
      return { ...entry, inputs: { ...entry.inputs, machineConfigurationInput: text.replace(`:${NEW}`, `:${OLD}`) } };
    });
    await exits(0, 'rollback w2');
    assert.deepEqual([isInService('w2'), talosOf('w2')], [true, OLD]);
  });

  // 0.11.0 has created the templates during the first node's change.
  for (const cut of ['abandoned', 'running'] as const)
    describe(`while a half-made template has the lock of a task that is ${cut}`, () => {
      const lockedVms = () => day.site.proxmox.site.vms.all().filter(({ lock }) => lock !== undefined);
      let end = (): void => undefined;

      beforeEach(async () => {
        await exits('killed', 'roll --nodes w2', 4);
        const { site, proxmox } = day.site;
        const { vmId, host, key, name } = site.file.read().plan.templates.find(({ slot }) => slot === 'b')!;
        const { urn, type, inputs } = site.backend.entries.find((entry) => entry.inputs['template'])!;
        const resource = { urn: urn.replace(/template-[^:]+$/, `template-${key}`), type };
        site.backend.pending = [
          { type: 'creating', resource: { ...resource, inputs: { ...inputs, vmId, name, nodeName: host } } },
        ];
        proxmox.site.vms.reserve(vmId, host, 'create');
        const task = { node: host, type: 'qmcreate', id: String(vmId), user: 'prox-ops@pve!earlier' };
        proxmox.site.tasks.fork(task, () =>
          cut === 'running' ? new Promise<void>((done) => (end = done)) : undefined,
        );
      });

      for (const [line, exitCode, talos] of [
        ['abort', 0, OLD],
        ['roll', 2, NEW],
      ] as const)
        it(`returns with ${line}, and a later rollout still removes that template`, async () => {
          const began = world().clock.now();
          await exits(exitCode, line);
          assert.deepEqual([isInService('w2'), talosOf('w2'), lockedVms().length], [true, talos, 1]);
          assert.ok(world().clock.now() - began < 6 * MINUTE, 'it has waited for the lock');
          end();
          const [{ vmid, host }] = lockedVms() as [ReturnType<typeof lockedVms>[number]];
          assert.equal((await day.site.shell(['qm', 'unlock', String(vmid)], host)).exitCode, 0);
          assert.match(await exits(0, 'roll --nodes w2'), /removed VM \d+ .* because its creation was interrupted/);
          assert.deepEqual(day.site.flaws(), []);
        });
    });

  it('is rolled back while a power cut has left a template locked', async () => {
    day.outages.afterWrite(/POST \S+qemu(\?|$)/, () => day.outages.cutPower());
    await exits('killed', 'roll --nodes w2');
    await day.outages.restorePower();
    await exits(0, 'rollback w2');
    assert.deepEqual([isInService('w2'), talosOf('w2')], [true, OLD]);
    assert.match(await exits(2, 'roll --nodes w3'), /qm unlock/);
  });
});
