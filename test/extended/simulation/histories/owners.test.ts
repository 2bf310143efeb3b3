import assert from 'node:assert/strict';
import type { StackEdit, WayOut } from '@prox-ops/operations/runtime/findings/finding';
import { HOST } from '../../../simulation/stackFile';
import { edited, StackView } from '../../../simulation/histories/edits';
import { SimulatedHistory } from '../../../simulation/histories/simulatedSite';
import type { ByHand } from '../../../simulation/histories/site';

describe("an owner's cluster", () => {
  let site: SimulatedHistory;

  beforeEach(() => void (site = new SimulatedHistory(true)));
  afterEach(() => assert.deepEqual(site.violations(), []));

  const set = (key: string, value?: unknown) => void (site.text = edited(site.text, [{ key, value }]));
  const talosOf = async (node: string) => (await site.nodes())[node]?.talos;
  const differing = async () => (await site.status()).differences.map(({ node, text }) => `${node}: ${text}`);

  async function ops(...args: string[]) {
    const ended = await site.run(args);
    assert.equal(ended.exitCode, 0, ended.output);
    return ended;
  }

  async function assertSettles() {
    await ops('roll');
    assert.deepEqual([await differing(), (await site.plan())?.nodes], [[], []]);
  }

  /** As a pull request sets it, which cannot see what the nodes run. */
  function merge(talos: string, kubernetes = 'v1.34.1') {
    const slot = new StackView(site.text).at('releases.active') === 'a' ? 'b' : 'a';
    set(`releases.${slot}`, { talos, kubernetes });
    set('releases.active', slot);
  }

  describe('with two edits at once', () => {
    it('gets a release and loses a worker', async () => {
      set('nodes.w4');
      merge('v1.12.5');
      await assertSettles();
    });

    it('gets a release, and another address for a worker', async () => {
      set('nodes.w1.address', '127.251.0.77');
      merge('v1.13.1');
      await assertSettles();
    });

    it('gets a release that overwrites a slot, with a new extension', async () => {
      set('talos.extensions.standard', ['siderolabs/drbd', 'siderolabs/iscsi-tools']);
      merge('v1.13.1');
      await assertSettles();
    });

    it('changes only the first control plane, although a worker was removed', async () => {
      set('nodes.w4');
      merge('v1.12.5');
      assert.deepEqual((await ops('roll', '--nodes', 'c1')).begun, ['c1']);
      assert.ok('w4' in (await site.nodes()));
    });

    it('removes only a worker, although two control planes were added', async () => {
      for (const n of [4, 5])
        set(`nodes.c${n}`, {
          role: 'controlplane',
          vmId: 100 + n,
          host: n === 4 ? 'odin' : 'thor',
          address: `127.251.0.${n}`,
        });
      set('nodes.w4');
      assert.deepEqual((await ops('roll', '--nodes', 'w4')).begun, ['w4']);
      assert.deepEqual((await ops('roll', '--nodes', 'c4')).begun, ['c4']);
    });

    it('exchanges its first control plane during a release', async () => {
      set('nodes.c4', { role: 'controlplane', vmId: 104, host: 'odin', address: '127.251.0.4' });
      set('nodes.c1');
      merge('v1.12.4', 'v1.34.2');
      await assertSettles();
    });

    for (const flags of [[], ['--max-nodes', '1']])
      it(`exchanges two control planes in turn with ${['roll', ...flags].join(' ')}`, async () => {
        for (const n of [4, 5]) {
          set(`nodes.c${n}`, {
            role: 'controlplane',
            vmId: 100 + n,
            host: n === 4 ? 'odin' : 'thor',
            address: `127.251.0.${n}`,
          });
          set(`nodes.c${n - 3}`);
        }
        const order: string[] = [];
        for (let run = 0; run < 4; run++) order.push(...(await ops('roll', ...flags)).begun);
        assert.deepEqual(order, ['c1', 'c4', 'c2', 'c5']);
      });

    it('says that the API stops, if a control plane gets a release after the others were removed', async () => {
      for (const node of ['c1', 'c2']) set(`nodes.${node}`);
      merge('v1.13.1');
      const outages = (await site.plan())?.warnings.filter(({ code }) => code === 'only-control-plane');
      assert.deepEqual(
        outages?.map(({ node }) => node),
        ['c3'],
      );
    });

    it('reboots a node whose next VM has another host and address', async () => {
      set('nodes.w2.host', 'odin');
      set('nodes.w2.address', '127.251.0.42');
      await ops('reboot', 'w2');
    });

    it('starts a stopped VM, although a new node is not built yet', async () => {
      set('nodes.w5', { role: 'worker', vmId: 115, host: 'odin', address: '127.251.0.15' });
      await site.byHand('w2', { what: 'stop' });
      await ops('start');
    });

    for (const [what, edit] of [
      ['was migrated to it', () => undefined],
      ['the stack file no longer has', () => set('nodes.w4')],
    ] as const)
      it(`drains a host with a node that ${what}`, async () => {
        const hosts = new StackView(site.text).at('proxmox.hosts') as object[];
        set('proxmox.hosts', [...hosts, { ...hosts.at(-1), name: HOST }]);
        await site.byHand('w4', { what: 'migrate', host: HOST });
        edit();
        await ops('host', 'drain');
        assert.equal((await site.nodes())['w4']?.runs, false);
        await ops('host', 'resume');
        assert.equal((await site.nodes())['w4']?.runs, true);
      });

    for (const host of ['odin', 'thor'])
      it(`starts a VM again that a killed run has shut down for its successor on ${host}`, async () => {
        set('nodes.w1.host', host);
        assert.equal((await site.run(['roll', '--replace', 'w1'], 5)).exitCode, 'killed');
        await ops('abort');
        assert.equal((await site.status()).isUnfinished, false);
        await assertSettles();
      });

    it('returns a node to service after a killed run, although no slot has its release any more', async () => {
      merge('v1.13.1');
      assert.equal((await site.run(['roll', '--nodes', 'w1'], 2)).exitCode, 'killed');
      merge('v1.13.2');
      await ops('abort');
      assert.deepEqual([await talosOf('w1'), (await site.status()).isUnfinished], ['v1.12.4', false]);
    });
  });

  describe('after two releases without a rollout', () => {
    it('keeps the slot that its nodes run', async () => {
      await ops('release', 'v1.13.1', '--kubernetes', 'v1.34.1');
      await ops('release', 'v1.13.1', '--kubernetes', 'v1.34.2');
      assert.equal(new StackView(site.text).at('releases.a.talos'), 'v1.12.4');
    });

    it('rolls a node back to what it ran, also if both were merged', async () => {
      merge('v1.13.1');
      merge('v1.13.1', 'v1.34.2');
      await ops('roll', '--nodes', 'c1');
      await ops('rollback', 'c1');
      const { talos, kubernetes } = (await site.nodes())['c1']!;
      assert.deepEqual([talos, kubernetes], ['v1.12.4', 'v1.34.1']);
      assert.ok(!(await site.plan())?.nodes.some(({ name }) => name === 'c1'));
    });

    it('does that automatically if the new machine fails', async () => {
      merge('v1.13.1');
      merge('v1.13.2');
      site.spoilNextMachine();
      assert.equal((await site.run(['roll', '--nodes', 'w1'])).exitCode, 3);
      assert.deepEqual([await talosOf('w1'), new StackView(site.text).release('w1').talos], ['v1.12.4', 'v1.12.4']);
    });
  });

  describe('with an edit that no rollout has made', () => {
    const EDITS: [StackEdit, string][] = [
      [{ key: 'nodes.w1.hardware.memory', value: 9216 }, 'w1: memory 8192, wanted 9216'],
      [{ key: 'nodes.w1.host', value: 'thor' }, 'w1: host odin, wanted thor'],
      [{ key: 'nodes.w1.labels', value: { rack: 'two' } }, 'w1: other machine.nodeLabels.rack'],
      [{ key: 'nodes.w4', value: undefined }, 'w4: no longer in the stack file'],
    ];
    for (const [{ key, value }, text] of EDITS)
      it(`has a status that names ${key}`, async () => {
        set(key, value);
        assert.deepEqual(await differing(), [text]);
      });
  });

  const CHANGES: ByHand[] = [
    { what: 'upgrade', talos: 'v1.12.8' },
    { what: 'upgrade', talos: 'v1.13.1' },
    { what: 'kubelet', version: 'v1.34.4' },
    { what: 'patch', sysctl: 'vm.swappiness', value: '5' },
    { what: 'patch', sysctl: 'vm.swappiness', value: '5', mode: 'staged' },
    { what: 'memory', memory: 9216 },
    { what: 'migrate', host: 'thor' },
  ];
  const inProxmox = CHANGES.filter(({ what }) => what === 'memory' || what === 'migrate');
  for (const change of [...CHANGES, ...inProxmox.map((one) => ({ ...one, next: 'and a refresh' }))])
    describe(`after the change by hand ${Object.values(change).join(' ')}`, () => {
      async function ways() {
        await site.byHand('w1', change);
        if ('next' in change) await site.refresh();
        const [difference, ...others] = (await site.status()).differences;
        assert.deepEqual(others, []);
        assert.deepEqual(
          (await site.plan())?.warnings.flatMap((one) => one.ways ?? []),
          [difference?.ways],
        );
        return difference!.ways!;
      }

      async function follow({ edits = [], command: [program, ...args] = [] }: WayOut) {
        site.text = edited(site.text, edits);
        await (program === 'qm' ? site.byHand('w1', { what: 'migrate', host: args[2]! }) : ops(...args));
      }

      it('leaves it alone in a plain roll, and keeps it with a restart only if it is pending', async () => {
        const { keep } = await ways();
        const nodes = await site.nodes();
        assert.deepEqual((await ops('roll')).begun, []);
        await follow(keep!);
        const now = await site.nodes();
        const { boot } = now['w1']!;
        assert.equal(boot !== nodes['w1']?.boot, change.what === 'memory');
        assert.deepEqual([await differing(), now], [[], { ...nodes, w1: { ...nodes['w1'], boot } }]);
      });

      it('undoes it as advised', async () => {
        const { talos, memory, host } = (await site.nodes())['w1']!;
        await follow((await ways()).undo);
        const now = (await site.nodes())['w1']!;
        assert.deepEqual([await differing(), now.talos, now.memory, now.host], [[], talos, memory, host]);
      });
    });

  describe('with a VM that Proxmox has migrated', () => {
    beforeEach(() => site.byHand('w1', { what: 'migrate', host: 'thor' }));

    it('upgrades it where it is', async () => {
      merge('v1.12.5');
      await ops('roll');
      assert.deepEqual([await talosOf('w1'), (await site.nodes())['w1']?.host], ['v1.12.5', 'thor']);
    });

    it('reboots it where it is', async () => {
      const { boot } = (await site.nodes())['w1']!;
      await ops('reboot', 'w1');
      assert.notEqual((await site.nodes())['w1']?.boot, boot);
      await site.byHand('w1', { what: 'migrate', host: 'odin' });
      assert.deepEqual(await differing(), []);
    });

    it('replaces it after a refresh and a migration back', async () => {
      await site.refresh();
      await site.byHand('w1', { what: 'migrate', host: 'odin' });
      await ops('roll', '--replace', 'w1');
    });

    it('replaces it on the host of the stack file', async () => {
      merge('v1.13.1');
      await assertSettles();
    });
  });

  it('does not offer to treat a working machine as dead while the Kubernetes API is away', async () => {
    merge('v1.12.5');
    await ops('roll', '--nodes', 'c1');
    for (const node of ['c2', 'c3']) await site.byHand(node, { what: 'stop' });
    const { exitCode, output } = await site.run(['rollback', 'c1']);
    assert.equal(exitCode, 2);
    assert.match(output, /c2 is down, because its VM 102 is stopped.*prox-ops start/s);
    assert.doesNotMatch(output, /Talos API|acceptMissing/);
    await ops('start');
    await ops('rollback', 'c1');
  });

  it('blocks a release that would downgrade a node that was upgraded by hand', async () => {
    await site.byHand('w1', { what: 'upgrade', talos: 'v1.12.8' });
    merge('v1.12.5');
    const { blockers = [] } = await site.run(['roll']);
    assert.deepEqual([blockers.map(({ code }) => code), await talosOf('c1')], [['changed-by-hand'], 'v1.12.4']);
  });

  it('blocks a new configuration that would overwrite a staged one', async () => {
    await site.byHand('w1', { what: 'patch', sysctl: 'vm.swappiness', value: '5', mode: 'staged' });
    set('nodes.w1.labels', { room: 'cellar' });
    assert.deepEqual(
      (await site.plan())?.blockers.map(({ code }) => code),
      ['setting-lost'],
    );
  });

  it('says that a rollback keeps an extension that came with the release', async () => {
    set('talos.extensions.standard', ['siderolabs/drbd', 'siderolabs/iscsi-tools']);
    merge('v1.12.5');
    await ops('roll');
    await ops('rollback', 'w1');
    assert.match(JSON.stringify(site.site.events), /a rollback does not revert that edit/);
  });

  for (const [what, change, key, value] of [
    ['a label that would undo a kubelet', { what: 'kubelet', version: 'v1.34.4' }, 'labels', { rack: 'two' }],
    ['a patch for a VM that is off', { what: 'stop' }, 'patches', [{ machine: { env: { TZ: 'UTC' } } }]],
  ] as const)
    it(`blocks ${what}, and names a way out`, async () => {
      await site.byHand('w1', change);
      set(`nodes.w1.${key}`, value);
      const { exitCode, blockers = [] } = await site.run(['roll']);
      assert.equal(exitCode, 2);
      assert.ok(blockers.some(({ node, ways }) => node === 'w1' && ways));
    });

  it('advises start for a Node that was deleted from Kubernetes, also if it is replaced', async () => {
    site.site.world.api.remove('/api/v1/nodes/w1');
    assert.match((await site.run(['reboot', 'w1'])).output, /Kubernetes has no node w1.*prox-ops start/s);
    await ops('roll', '--replace', 'w1');
    assert.match(JSON.stringify(site.site.events.filter(({ type }) => type === 'preflight')), /prox-ops start/);
  });

  for (const [whose, node] of Object.entries({ 'another node': 'w2', 'that node': 'w1' }))
    it(`names a deleted Node once, as a change by hand, if it blocks the drain of ${whose}`, async () => {
      site.site.world.api.remove('/api/v1/nodes/w1');
      set(`nodes.${node}.hardware`, { memory: 9216 });
      const { blockers = [], warnings = [] } = (await site.plan()) ?? {};
      const about = (all: typeof blockers) =>
        all
          .filter((one) => JSON.stringify(one).includes('unregistered'))
          .map(({ code, ways }) => [code, ways?.undo.command]);
      assert.deepEqual([about(blockers), about(warnings)], [[['changed-by-hand', ['prox-ops', 'start']]], []]);
    });

  it('blocks a resize of a VM whose size was changed by hand', async () => {
    await site.byHand('w1', { what: 'memory', memory: 16384 });
    for (const hardware of [{ memory: 9216 }, { cores: 6 }]) {
      set('nodes.w1.hardware', hardware);
      assert.deepEqual(
        (await site.plan())?.blockers.map(({ code }) => code),
        ['changed-by-hand'],
      );
    }
  });
});
