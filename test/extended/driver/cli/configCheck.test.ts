import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { copyFileSync, existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { REPOSITORY } from '../../../support/stack-files';
import { invalidStack } from '../../../config/invalidStacks';
import { folders } from '../../../support/typed-stacks';

interface Checked {
  ok: boolean;
  problems: { line: number; path: string; expected: string; found: string; message: string }[];
  advice: { path: string }[];
  hosts: { host: string; nodes: string[]; templates: number[]; memory: { used: number; there: number } }[];
}

describe('prox-ops config', () => {
  const folder = folders();
  let project: string;

  before(() => {
    const wrong = invalidStack('vm-id-twice');
    project = folder({ 'Pulumi.yaml': 'name: prox-ops\nruntime: nodejs\n', 'Pulumi.wrong.yaml': wrong });
    for (const file of ['cilium.yaml', 'Pulumi.prod.yaml']) copyFileSync(join(REPOSITORY, file), join(project, file));
  });

  function proxOps(...args: string[]): { status: number | null; stdout: string; stderr: string } {
    const command = join(REPOSITORY, 'driver/bin/prox-ops.js');
    return spawnSync(process.execPath, [command, 'config', ...args], { cwd: project, encoding: 'utf8' });
  }

  it('refuses a stack file that is too large before it reads its certificate', () => {
    const certificate = 'config:\n  prox-ops:proxmox: { certificate: "-----BEGIN CERTIFICATE-----" }\n';
    writeFileSync(join(project, 'Pulumi.large.yaml'), `${certificate}#${'x'.repeat(2 ** 20)}\n`);
    const { status, stderr } = proxOps('check', '--stack', 'large');
    assert.equal(status, 1);
    assert.match(stderr, / 1 MiB.* 1\.1 MiB/);
    assert.equal(existsSync(join(project, '.prox-ops/certificates/large')), false);
  });

  it('summarizes the plan: each host with its nodes and sizes', () => {
    const { status, stdout } = proxOps('check', '--stack', 'prod');
    assert.equal(status, 0);
    assert.match(stdout, /^prox-ops: 3 control planes, 12 workers, Talos v1\.11\.3, Kubernetes v1\.34\.1 \(slot a\)$/m);
    assert.match(stdout, /heimdall +│ k8s-ctrl-2, k8s-work-5, k8s-work-14 +│ 36 of 96 +│ 80 of 256 +│ 9002, 9003/);
    assert.match(stdout, /Pulumi\.prod\.yaml: no problem found\.$/m);
  });

  it('prints the same summary as JSON', () => {
    const { status, stdout } = proxOps('check', '--stack', 'prod', '--json');
    assert.equal(status, 0);
    const { ok, problems, advice, hosts } = JSON.parse(stdout) as Checked;
    assert.deepEqual([ok, problems, advice], [true, [], []]);
    const used = Object.fromEntries(hosts.map(({ host, memory }) => [host, memory.used / 1024]));
    assert.deepEqual(used, { baldar: 112, heimdall: 80, odin: 112, thor: 128 });
  });

  it('lists each problem with its line and exits with code 1', () => {
    const { status, stdout, stderr } = proxOps('check', '--stack', 'wrong');
    assert.deepEqual([status, stderr], [1, '']);
    assert.match(stdout, /wrong\.yaml: 1 problem:\n {2}line 22, prox-ops:nodes\.work-1\.vmId: 101 .*ctrl-1.*\n$/);
  });

  it('prints problems as JSON, without a plan, and exits with code 1', () => {
    const { status, stdout } = proxOps('check', '--stack', 'wrong', '--json');
    assert.equal(status, 1);
    const { ok, problems, hosts } = JSON.parse(stdout) as Checked;
    assert.deepEqual([ok, problems.length, hosts], [false, 1, []]);
    const { line, path, expected, found, message } = problems[0]!;
    assert.deepEqual([line, path, expected], [22, 'prox-ops:nodes.work-1.vmId', 'a unique VM id']);
    for (const text of [found, message]) assert.match(text, /101.*ctrl-1/);
  });

  it('exits with code 0 if there is only advice', () => {
    const text = readFileSync(join(project, 'Pulumi.prod.yaml'), 'utf8');
    const unwise = text.replace('vmId: 8002, host: heimdall', 'vmId: 8002, host: baldar');
    const alone = folder({ 'Pulumi.unwise.yaml': unwise });
    for (const file of ['cilium.yaml', 'Pulumi.yaml']) copyFileSync(join(project, file), join(alone, file));
    const { status, stdout } = proxOps('check', '--stack', 'unwise', '--cwd', alone);
    assert.equal(status, 0);
    assert.match(stdout, /1 piece of advice:\n {2}line \d+, prox-ops:nodes\.k8s-ctrl-2\.host: .*k8s-ctrl-1/);
  });

  it('prints the committed JSON Schema', () => {
    const { status, stdout } = proxOps('schema');
    assert.equal(status, 0);
    assert.equal(stdout, readFileSync(join(REPOSITORY, 'config/schemas/stack.schema.json'), 'utf8'));
  });
});
