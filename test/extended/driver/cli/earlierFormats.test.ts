import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { proxmoxUrl } from '../../../../config/shapes/scalars';
import { setNodeSlot } from '../../../../driver/stack/stackFile';
import { REPOSITORY } from '../../../support/stack-files';
import { folders } from '../../../support/typed-stacks';

describe('what users of format 1 have', () => {
  const folder = folders();
  let project: string;
  const PHASES = ['turn', 'identity', 'etcd spare'];
  // eslint-disable-next-line prox-ops/plain-words -- a value of format 1
  const OUTCOMES = ['held', 'put back', 'open'];

  before(() => {
    const events = [
      ...PHASES.map((phase) => ({ type: 'phase.finished', node: 'w0', phase })),
      ...OUTCOMES.map((outcome, index) => ({ type: 'node.finished', node: `w${index}`, outcome })),
    ].map((event) => JSON.stringify({ v: 1, run: 'b', at: '2026-11-21T12:00:00Z', ms: 1, ...event }));
    project = folder({
      'Pulumi.yaml': 'name: prox-ops',
      '.prox-ops/runs/a.jsonl': '{"v":1,"type":"notice"}',
      '.prox-ops/runs/b.jsonl': events.join('\n'),
    });
  });

  function report(...args: string[]) {
    const command = [join(REPOSITORY, 'driver/bin/prox-ops.js'), 'report', ...args];
    return spawnSync(process.execPath, command, { cwd: project, encoding: 'utf8' });
  }

  function names() {
    const { nodes } = JSON.parse(report('--json').stdout);
    return [...Object.keys(nodes[0].phases), ...nodes.map(({ outcome }: { outcome: string }) => outcome)];
  }

  it('includes event logs, which are shown with the current names', () => {
    assert.deepEqual(names(), ['preflight', 'last check', 'etcd quorum', 'locked', 'restored', 'unfinished']);
  });

  it('is listed also if another event log is damaged', () => {
    const { stdout, stderr } = report('--list', '--json');
    assert.equal(JSON.parse(stdout).length, 1);
    assert.match(stderr, /run a: line 1/);
  });

  it('includes endpoints with a path', () => {
    const paths = ['/', '/pve', '/api2/json', '/pve/api2/json/', '/#v1:0'];
    const read = paths.map((path) => proxmoxUrl.parse(`https://host${path}`).slice('https://host'.length));
    assert.deepEqual(read, ['/', '/pve', '', '/pve', '/']);
  });

  it('includes stack files whose schema has moved, which the next edit corrects', async () => {
    const file = join(project, 'Pulumi.prod.yaml');
    writeFileSync(file, readFileSync(join(REPOSITORY, 'Pulumi.prod.yaml'), 'utf8').replace('=config/', '='));
    await setNodeSlot(file, 'k8s-work-1', 'a');
    const [, schema = ''] = /\$schema=(.*)/.exec(readFileSync(file, 'utf8')) ?? [];
    assert.equal(resolve(project, schema), join(REPOSITORY, 'config/schemas/stack.schema.json'));
  });
});
