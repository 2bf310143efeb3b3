import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { EngineEvent } from '@pulumi/pulumi/automation';
import { EngineLab } from '../support/engine-lab';
import { testBase } from '../support/network';
import { summaryOf } from '../support/production-summary';
import { production, REPOSITORY } from '../support/stack-files';

const BASE = 119;
const GOLDEN = join(REPOSITORY, 'test/fixtures/golden/production.txt');

describe('the production cluster of Pulumi.prod.yaml', () => {
  let engine: EngineLab;

  before(async () => {
    engine = await EngineLab.start({
      base: BASE,
      nodes: Object.keys(production().nodes),
      rollout: { healthPasses: 1 },
    });
  });

  after(async () => {
    await engine.close();
  });

  /** A summary of the preview, with the lab's addresses mapped back to production's. */
  async function previewed(): Promise<string> {
    const log = join(engine.project, 'preview.json');
    const preview = await engine.pulumi(['preview', '--event-log', log], { PULUMI_DEBUG_COMMANDS: 'true' });
    assert.equal(preview.code, 0, preview.output);
    const events = readFileSync(log, 'utf8').trim().split('\n');
    return summaryOf(events.map((line) => JSON.parse(line) as EngineEvent)).replaceAll(
      `127.${testBase(BASE)}.`,
      '10.20.',
    );
  }

  it('has the resources, templates and nodes of the golden summary in a preview', async () => {
    const init = await engine.pulumi(['stack', 'init', 'lab']);
    assert.equal(init.code, 0, init.output);
    const summary = await previewed();
    // Review the diff before you commit it.
    if (process.env.PROX_OPS_WRITE_GOLDEN === '1') writeFileSync(GOLDEN, summary);
    assert.equal(summary, readFileSync(GOLDEN, 'utf8'));
  });
});
