import assert from 'node:assert/strict';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import type { Stack } from '@pulumi/pulumi/automation';
import { plain, secret } from '../../../driver/engine/deployment';
import { followMovedChart } from '../../../driver/engine/repairs/movedChart';
import { production } from '../../support/stack-files';
import { emptyProject } from '../features/backup/sample';

describe('the Cilium chart of the first build', () => {
  const project = emptyProject();
  beforeEach(() => {
    for (const folder of ['new', 'other', 'program']) mkdirSync(join(project.directory, folder));
  });

  /** @returns the outputs in the state, if they were changed. */
  async function follow(chart: string, wanted: string, main?: string): Promise<unknown> {
    const config = production();
    const stack = {
      workspace: { workDir: project.directory, projectSettings: () => Promise.resolve({ main }) },
      ports: { readStackFile: () => Promise.resolve({ ...config, cilium: { ...config.cilium, chart: wanted } }) },
    };
    const inputs = { name: 'cilium', chart };
    const outputs = { chart, __inputs: secret(inputs) };
    const resources = [{ urn: 'cilium', type: 'kubernetes:helm.sh/v3:Release', custom: true, inputs, outputs }];
    const isMoved = await followMovedChart(stack as unknown as Stack, { version: 3, deployment: { resources } });
    assert.equal(inputs.chart, outputs.chart);
    return isMoved ? plain(outputs) : undefined;
  }

  it('gets its new path in the state, from the folder of the program', async () => {
    assert.deepEqual(await follow('old', 'new'), { chart: 'new', __inputs: { name: 'cilium', chart: 'new' } });
    assert.match(JSON.stringify(await follow('../old', 'new', 'program')), /^\{"chart":"\.\.\/new"/);
  });

  it('keeps its path if it still exists, is in a registry, or has no local successor', async () => {
    assert.equal(await follow('other', 'new'), undefined);
    assert.equal(await follow('oci://registry.example/cilium', 'new'), undefined);
    assert.equal(await follow('old', 'nowhere'), undefined);
  });
});
