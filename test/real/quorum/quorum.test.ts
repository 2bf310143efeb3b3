import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { clientOf } from '../../../lab/cli/context';
import { MEMORY } from '../../../lab/real/sandbox';
import { eventually, MINUTE, RealLab } from '../harness';

const NODES = ['lab-ctrl-1', 'lab-ctrl-2', 'lab-ctrl-3'];

describe('three real control planes that have lost their quorum', function () {
  this.timeout(15 * MINUTE);
  this.bail(true);
  let lab: RealLab;

  before(async function () {
    this.timeout(45 * MINUTE);
    lab = await RealLab.start('test-quorum', 3, 0);
    await lab.proxOps('up');
    await lab.proxOps('kubeconfig', lab.target.directory.kubeconfig, '--overwrite');
  });
  after(() => lab?.close());

  const inProxmox = (...args: string[]) => lab.succeeds('run', 'tsx', join(__dirname, 'proxmox.ts'), ...args);
  /** Runs in the folder with the machines' disks. */
  const onDisks = (script: string) =>
    execFileSync('sh', ['-ec', script], { cwd: `/proc/${clientOf(lab.target).record.pid}/root${MEMORY}` });
  /** A write times out while etcd elects a new leader, but may still be stored. */
  const write = (name: string, through: string) =>
    eventually(async () => {
      const create = ['create', 'namespace', name, `--server=https://${through}:6443`];
      const { code, output } = await lab.command('run', 'kubectl', ...create);
      assert.ok(code === 0 || output.includes('AlreadyExists'), output);
    }, 5);

  /** Pastes the first command that `status` prints. */
  async function followAdvice(cause: RegExp): Promise<void> {
    const printed = (await lab.command('run', 'prox-ops', 'status')).output;
    assert.match(printed.replaceAll(/\s+/g, ' '), cause);
    await lab.proxOps(.../npx prox-ops (.*)/.exec(printed)![1]!.split(' '));
    assert.deepEqual(JSON.parse(await lab.proxOps('status', '--json')).causes, []);
    assert.deepEqual(await lab.apiServers(), ['ok', 'ok', 'ok']);
  }

  it('get it back by the printed advice after two of them have lost power', async () => {
    const { address } = (await lab.machines()).find(({ node }) => node === NODES[2])!;
    await inProxmox('stop', NODES[0]!);
    // The copy of the first member lacks this write.
    await write('before-the-backup', address);
    await inProxmox('stop', NODES[1]!);
    // The third machine runs, so a file may vanish while it is copied.
    onDisks('mkdir backup; cp -a disk-* backup || true');
    await followAdvice(/etcd has lost its quorum/);
  });

  it('get it back by the printed advice after all were restored from copies of different moments', async () => {
    await write('after-the-backup', (await lab.machines())[0]!.address);
    await inProxmox('restore', ...NODES);
    onDisks('rm -r disk-*; mv backup/* .');
    await followAdvice(/may return to the time of the backup/);
    const namespaces = await lab.kubectl('get', 'namespaces');
    assert.match(namespaces, /before-the-backup/);
    assert.doesNotMatch(namespaces, /after-the-backup/);
  });
});
