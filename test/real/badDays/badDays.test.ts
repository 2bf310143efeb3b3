import assert from 'node:assert/strict';
import { eventually, MINUTE, RealLab } from '../harness';
import { processesOf } from '../host';
import { plugInStranger, STRANGER_MAC } from './stranger';

/** A new VM, a rebuild, a restore or a rollback. */
const HARMFUL = /--replace|prox-ops (rebuild|destroy|rollback)|qm (stop|destroy)|restore the|from a backup/;

/** None of these days has a cause in the diagnosis. Each leaves the cluster as it found it. */
describe('bad days of real Talos nodes', function () {
  this.timeout(15 * MINUTE);
  let lab: RealLab;

  before(async function () {
    this.timeout(45 * MINUTE);
    lab = await RealLab.start('test-bad-days', 1, 1);
    await lab.proxOps('up');
    await lab.succeeds('monitor', '--wait');
  });
  after(() => lab?.close());
  afterEach(() => eventually(() => lab.kubectl('wait', 'nodes', '--all', '--for=condition=Ready', '--timeout=20s')));

  const printedBy = async (...words: string[]) => (await lab.command('run', 'prox-ops', ...words)).output;

  /** No answer of `status` on the way to the fact may do harm either. */
  async function assertShown(fact: RegExp, ...health: string[]): Promise<void> {
    const answers: string[] = [];
    await eventually(async () => {
      answers.push(await printedBy('status'));
      assert.match(answers.at(-1)!, fact);
    }, 25);
    await eventually(async () => assert.match(await printedBy('status', '--json'), fact), 5);
    await eventually(async () => {
      answers.push(await printedBy('health', ...health));
      assert.match(answers.at(-1)!, fact);
    }, 2);
    for (const answer of answers) assert.doesNotMatch(answer, HARMFUL);
  }

  it('shows the pod network that crashes, and changes no node', async () => {
    const flannel = ['--namespace=kube-system', 'daemonset/kube-flannel'];
    const patch = [{ op: 'add', path: '/spec/template/spec/containers/0/args/-', value: '--no-such-flag' }];
    await lab.kubectl('patch', ...flannel, '--type=json', `--patch=${JSON.stringify(patch)}`);
    try {
      await assertShown(/kube-flannel-\w+/);
      const { replaced } = await lab.watching(async () => {
        lab.set('talos.extensions.standard', ['siderolabs/qemu-guest-agent', 'siderolabs/iscsi-tools']);
        const { code, output } = await lab.command('run', 'prox-ops', 'roll', '--yes');
        assert.equal(code, 2, output);
        assert.match(output, /kube-flannel/);
      });
      assert.deepEqual(replaced, []);
    } finally {
      lab.set('talos.extensions.standard', ['siderolabs/qemu-guest-agent']);
      await lab.kubectl('rollout', 'undo', ...flannel);
      await lab.kubectl('rollout', 'status', '--timeout=3m', ...flannel);
    }
  });

  it('shows the MAC address of a device that has taken the address of a worker', async () => {
    const { address } = (await lab.machines()).find(({ node }) => node === 'lab-work-1')!;
    const unplug = await plugInStranger(lab, address);
    await assertShown(new RegExp(STRANGER_MAC, 'i'), 'lab-work-1').finally(unplug);
  });

  it('shows how the only API server ends, which is killed at each start', async () => {
    const kill = (): void => {
      for (const { pid, command } of processesOf(lab))
        if (/^[^\0]*kube-apiserver\0/.test(command)) process.kill(pid, 'SIGKILL');
    };
    const killer = setInterval(kill, 2_000);
    await assertShown(/kube-apiserver.*\b137\b/, 'lab-ctrl-1').finally(() => clearInterval(killer));
  });
});
