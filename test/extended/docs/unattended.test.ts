import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { readStackFile } from '../../../driver/stack/stackFile';
import { describeCluster, emptyProject } from '../../driver/features/backup/sample';
import { REPOSITORY } from '../../support/stack-files';

const PAGE = readFileSync(join(REPOSITORY, 'docs/automation.md'), 'utf8');

describe('docs/automation.md', function () {
  const project = emptyProject();

  it('has valid parts of a stack file', async () => {
    const found = [];
    for (const [, yaml = ''] of PAGE.matchAll(/```yaml\n(prox-ops:rollout:\n +(?:windows|silences):.*?)```/gs)) {
      describeCluster(project, yaml.replaceAll(/^(?=.)/gm, '  '));
      const { windows, silences } = (await readStackFile(project.stackFile)).rollout;
      found.push(windows[0]?.duration ?? silences?.service);
    }
    assert.deepEqual(found, [4 * 3600, 'monitoring/alertmanager-operated']);
  });

  it('has units that systemd accepts', () => {
    const units = [...PAGE.matchAll(/```ini\n# \S+\/(\S+)\n(.*?)```/gs)].map(([, name = '', text = '']) => {
      writeFileSync(join(project.directory, name), text.replaceAll('/srv/cluster', REPOSITORY));
      return join(project.directory, name);
    });
    assert.equal(units.length, 2);
    const { error, status, stderr } = spawnSync('systemd-analyze', ['verify', ...units], { encoding: 'utf8' });
    assert.ifError(error);
    // It also warns of the units of this machine.
    assert.deepEqual([status, stderr.split('\n').filter((line) => line.includes('prox-ops'))], [0, []]);
  });
});
