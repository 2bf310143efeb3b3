import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { labRoot } from '../../../lab/locations';
import { goModule } from '../../../lab/real/parts/go-programs';

describe('the stand-ins of real machines', function () {
  let folder: string;
  beforeEach(() => (folder = mkdtempSync(join(tmpdir(), 'prox-ops-stand-ins-'))));
  afterEach(() => rmSync(folder, { recursive: true }));

  it('leave no mount on the node when its kubelet starts', function () {
    const namespace = ['--user', '--map-root-user', '--mount'];
    if (spawnSync('unshare', [...namespace, 'true']).status !== 0) this.skip();
    const runc = join(folder, 'runc');
    execFileSync('go', ['build', '-trimpath', '-o', runc, './labtool'], {
      cwd: goModule('pods'),
      env: { ...process.env, CGO_ENABLED: '0' },
    });
    const bundle = join(folder, 'config.json');
    const mounts = ['/sys', '/sys/kernel/security'].map((source) => ({ source, options: ['bind', 'ro'] }));
    writeFileSync(bundle, JSON.stringify({ linux: {}, process: {}, mounts }));
    // It edits the bundle, and then finds no real runc.
    spawnSync(runc, ['--bundle', folder]);
    const edited = JSON.parse(readFileSync(bundle, 'utf8')).mounts as typeof mounts;
    const start = edited.map(({ source, options }) => `mount -o ${options.join()} .${source} kubelet${source}`);
    const node = `mkdir -p sys kubelet/sys && mount -t tmpfs --make-shared none sys && mkdir -p sys/kernel/security &&
      for _ in 1 2 3; do unshare --mount --propagation unchanged sh -ec '${start.join('; ')}' || exit; done &&
      grep -c " $PWD/sys" /proc/self/mounts`;
    assert.equal(execFileSync('unshare', [...namespace, 'sh', '-c', node], { cwd: folder, encoding: 'utf8' }), '1\n');
  });

  it('catch only those calls of talosctl that a container cannot answer', () => {
    for (const name of ['node', 'real'])
      writeFileSync(join(folder, name), `#!/bin/sh\necho ${name}\n`, { mode: 0o700 });
    const env = { PATH: `${folder}:/usr/bin:/bin`, PROX_OPS_LAB_TALOSCTL: join(folder, 'real') };
    const isCaught = (call: string) =>
      execFileSync(join(labRoot(), 'real/bin/talosctl'), [...call.split(' '), '-n', 'a'], { env }).includes('node');
    const caught = ['reboot --wait=false', 'image pull factory/installer/a:v1 --namespace system', 'get disks -o json'];
    const passed = [
      ...['image pull example/driver-installer:v1', 'image pull ghcr.io/siderolabs/kubelet:v1 --namespace system'],
      ...['apply-config --file a --mode no-reboot', 'get machineconfig persistent -o json', 'get kernelparamstatuses'],
      ...['service kubelet', 'logs kubelet --tail 5', 'time --check a.invalid'],
    ];
    assert.deepEqual([...caught, ...passed].filter(isCaught), caught);
  });
});
