import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { ClusterStack, ProxOpsError, type StackFile } from 'prox-ops/driver';
import { BRIEF, briefPatched, briefWith, configIn, folders } from '../../support/typed-stacks';

const WORKER = { role: 'worker', host: 'odin' } as const;
const ROOMY = briefWith('memory: 16384', 'memory: 65536');

describe('ClusterStack.edit', () => {
  const folder = folders();

  function stackWith(text: string) {
    const cwd = folder({ 'Pulumi.yaml': 'name: prox-ops\nruntime: nodejs\n', 'Pulumi.home.yaml': text });
    const saved = () => readFileSync(join(cwd, 'Pulumi.home.yaml'), 'utf8');
    return { stack: new ClusterStack({ cwd, stack: 'home' }), saved, cwd };
  }

  async function edited(text: string, change: (file: StackFile) => unknown): Promise<string> {
    const { stack, saved } = stackWith(text);
    assert.equal(await stack.edit(change), true);
    return saved();
  }

  async function refusal(change: (file: StackFile) => unknown): Promise<string> {
    const { stack, saved } = stackWith(BRIEF);
    const error = await stack.edit(change).catch((thrown: unknown) => thrown);
    assert.ok(error instanceof ProxOpsError && error.exitCode === 1, String(error));
    assert.equal(saved(), BRIEF);
    return error.message;
  }

  it('adds workers from a loop, with a line for each', async () => {
    const text = await edited(ROOMY, ({ nodes }) => {
      for (const n of [2, 3]) nodes[`work-${n}`] = { ...WORKER, vmId: 101 + n, address: `10.0.0.${n + 1}` };
    });
    const added = [
      '    work-2: { role: worker, host: odin, vmId: 103, address: 10.0.0.3 }\n',
      '    work-3: { role: worker, host: odin, vmId: 104, address: 10.0.0.4 }\n',
    ];
    assert.equal(text, ROOMY + added.join(''));
  });

  it('takes a changed copy that the script returns', async () => {
    const text = await edited(BRIEF, (file) => ({ ...file, nodes: { 'ctrl-1': file.nodes['ctrl-1'] } }));
    assert.equal(text, BRIEF.replace(/ +work-1.*\n/, ''));
  });

  it('changes nothing when a script runs again', async () => {
    const { stack, saved } = stackWith(BRIEF);
    const same = ({ nodes }: StackFile) => (nodes['work-1'] = { address: '10.0.0.2', vmId: 102, ...WORKER });
    assert.deepEqual([await stack.edit(same), saved()], [false, BRIEF]);
  });

  it('gives the script clean values, and keeps those that it leaves as they were typed', async () => {
    const typed = `\ufeff${briefWith('4, memory: 8192, disk: 20', '4, Memory: 8G, disk: 20G').replaceAll('\n', '\r\n')}`;
    const text = await edited(typed, ({ roles }) => (roles.worker.memory /= 2));
    assert.equal(text, typed.replace('Memory: 8G', 'Memory: 4096'));
  });

  it('keeps the comments in a list', async () => {
    const commented = briefWith('      - {name: odin', '      # in the cellar\n      - {name: odin');
    const text = await edited(commented, ({ proxmox }) => (proxmox.hosts[0]!.memory = 32768));
    assert.equal(text, commented.replace('memory: 16384', 'memory: 32768'));
  });

  it('removes a node, and a whole section', async () => {
    const before = `${BRIEF}  prox-ops:rollout: {watchTime: 5}\n`;
    const text = await edited(before, (file) => (delete file.nodes['work-1'], delete file.rollout));
    assert.equal(text, BRIEF.replace(/ +work-1.*\n/, ''));
  });

  it('writes a default whole once the script changes a part of it', async () => {
    const withoutWorkers = BRIEF.replace(/ +work-1.*\n/, '').replace(/ +worker: .*\n/, '');
    const { cores, memory } = configIn(await edited(withoutWorkers, ({ roles }) => (roles.worker.cores = 6))).roles
      .worker;
    assert.deepEqual([cores, memory], [6, 4096]);
  });

  it('keeps text that would be YAML as text', async () => {
    const labels = { a: 'true', b: '0644', c: 'null' };
    const text = await edited(BRIEF, ({ nodes }) => (nodes['work-1']!.labels = labels));
    assert.deepEqual(configIn(text).nodes['work-1']?.labels, labels);
  });

  it('loses neither of two edits that wait at the same time', async () => {
    const { stack, saved } = stackWith(ROOMY);
    const add = (n: number) =>
      stack.edit(async ({ nodes }) => {
        await new Promise((resolve) => setImmediate(resolve));
        nodes[`work-${n}`] = { ...WORKER, vmId: 101 + n, address: `10.0.0.${n + 1}` };
      });
    await Promise.all([add(2), add(3)]);
    assert.deepEqual(Object.keys(configIn(saved()).nodes).sort(), ['ctrl-1', 'work-1', 'work-2', 'work-3']);
  });

  const addHost = (name: string) => (file: StackFile) =>
    void file.proxmox.hosts.push({ ...file.proxmox.hosts[0]!, name });
  const hostsIn = (text: string) => configIn(text).proxmox.hosts.map(({ name }) => name);

  it('keeps every entry that edits at the same time add to a list, in their order', async () => {
    const { stack, saved } = stackWith(BRIEF);
    await Promise.all(['north', 'east', 'south'].map((name) => stack.edit(addHost(name))));
    assert.deepEqual(hostsIn(saved()), ['odin', 'north', 'east', 'south']);
  });

  it('keeps what a person saves while the callback waits, and reports that it has saved nothing', async () => {
    const { stack, saved, cwd } = stackWith(BRIEF);
    const edit = stack.edit((file) => {
      writeFileSync(join(cwd, 'Pulumi.home.yaml'), ROOMY);
      addHost('north')(file);
    });
    await assert.rejects(edit, /not saved, because someone else has changed/);
    assert.equal(saved(), ROOMY);
  });

  it('refuses another writer inside of its callback, but not one that the callback starts for later', async () => {
    const { stack, saved } = stackWith(BRIEF);
    for (const inner of [() => stack.edit(addHost('north')), () => stack.release({ talos: 'v1.13.9' })])
      await assert.rejects(stack.edit(inner), /callback of edit\(\) cannot call/);
    assert.equal(saved(), BRIEF);
    let later: Promise<boolean> | undefined;
    await stack.edit((file) => {
      later = setTimeout(1).then(() => stack.edit(addHost('east')));
      addHost('north')(file);
    });
    await later;
    assert.deepEqual(hostsIn(saved()), ['odin', 'north', 'east']);
  });

  it('saves no file that is too large for Pulumi', async () => {
    const patch = { machine: { files: [{ path: '/var/a', op: 'create', content: 'a line\n'.repeat(20_000) }] } };
    assert.match(await refusal(({ talos }) => (talos.patches = { cluster: [patch] })), /only 128 KiB/);
  });

  it('repairs a file that breaks a rule', async () => {
    const text = await edited(briefWith('vmId: 102', 'vmId: 101'), ({ nodes }) => (nodes['work-1']!.vmId = 102));
    assert.equal(text, BRIEF);
  });

  it('saves no invalid result, and names each problem', async () => {
    const message = await refusal(({ nodes }) => (nodes['work-2'] = { ...WORKER, vmId: 102, address: '10.0.0.2' }));
    assert.match(message, /^The edit was not saved[^]*work-2\.vmId[^]*/);
    assert.match(message, /work-2\.address/);
  });

  it('refuses a mistyped section, a missing patch file, and a value that YAML would lose', async () => {
    assert.match(await refusal((file) => Object.assign(file, { rolout: { watchTime: 1 } })), /Did you mean 'rollout'/);
    assert.match(await refusal(({ talos }) => (talos.patches = { cluster: ['@missing.yaml'] })), /missing\.yaml/);
    assert.match(await refusal((file) => (file.rollout = { watchTime: Number('soon') })), /sets watchTime to NaN/);
  });

  it('shows a patch as it is written', async () => {
    const { stack } = stackWith(briefPatched('["machine: {sysctls: {vm.swappiness: \'1\'}}"]'));
    await stack.edit(({ talos }) => assert.equal(typeof talos.patches?.cluster?.[0], 'string'));
  });

  it('passes on an error of the script, and saves nothing', async () => {
    const { stack, saved } = stackWith(BRIEF);
    const own = new RangeError('no free address');
    await assert.rejects(
      stack.edit(({ nodes }) => (delete nodes['work-1'], Promise.reject(own))),
      own,
    );
    assert.equal(saved(), BRIEF);
  });
});
