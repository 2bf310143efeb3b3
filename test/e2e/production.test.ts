import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { EngineEvent } from '@pulumi/pulumi/automation';
import { EngineLab } from '../support/engine-lab';
import { testBase } from '../support/network';
import { summaryOf } from '../support/production-summary';
import { production, REPOSITORY } from '../support/stack-files';
import { privateValues, resourcesOf } from '../support/state-secrets';

const BASE = 119;
const GOLDEN = join(REPOSITORY, 'test/fixtures/golden/production.txt');

/** Resources without which the cluster could not be rebuilt with the same identity. */
const PROTECTED = ['talos:machine/secrets:Secrets'];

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

  it('is built, and a preview then shows no change', async () => {
    const up = await engine.proxOps('up');
    assert.equal(up.code, 0, up.output);
    const again = await engine.pulumi(['preview', '--expect-no-changes']);
    assert.equal(again.code, 0, again.output);
  });

  it('has only the Talos secrets protected', async () => {
    const resources = resourcesOf((await engine.pulumi(['stack', 'export'])).stdout);
    const kept = resources.filter(({ protect }) => protect === true);
    assert.deepEqual(
      kept.map(({ type }) => type),
      PROTECTED,
    );
  });

  it('has no secret in its exported state, neither in plain text nor in base64', async () => {
    const shown = await engine.pulumi(['stack', 'export', '--show-secrets']);
    const secrets = privateValues(shown.stdout);
    // Five CA and service account keys, the tokens and secrets of Talos and Kubernetes, the administrators' two client
    // keys, and the Proxmox token.
    assert.ok(secrets.length >= 12, `expected at least 12 secret values, found ${secrets.length}`);
    const exported = (await engine.pulumi(['stack', 'export'])).stdout;
    const encoded = (value: string): string[] => [value, Buffer.from(value).toString('base64').replace(/=+$/, '')];
    const decoded = (value: string): string[] =>
      /BEGIN/.test(Buffer.from(value, 'base64').toString())
        ? [Buffer.from(value, 'base64').toString().split('\n')[1] ?? '']
        : [];
    const leaks = secrets.filter((value) =>
      [...encoded(value), ...decoded(value)].some((text) => text !== '' && exported.includes(text)),
    );
    assert.equal(leaks.length, 0, `${leaks.length} of ${secrets.length} secret values are in the exported state`);
  });
});
