import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseDocument } from 'yaml';
import { labStackFile } from '../../../lab/inventory/project';
import { modelledEffects } from '../../support/change-effects';
import { changeTables, type Row } from '../../support/change-table';
import { applyChange, configChanges, WORKER } from '../../support/config-changes';
import { generatedPart, withGeneratedPart } from '../../support/generated-part';
import { testNetwork } from '../../support/network';
import { useTalosctl } from '../../support/running-cluster';
import { REPOSITORY } from '../../support/stack-files';

const CONTROL_PLANES = ['k8s-ctrl-1', 'k8s-ctrl-2', 'k8s-ctrl-3'];
const GPU_WORKERS = ['k8s-work-4', 'k8s-work-14'];
const WORKERS = [WORKER, ...GPU_WORKERS];
const GROUPS: [string, string[]][] = [
  ['every node', [...CONTROL_PLANES, ...WORKERS]],
  ['every control plane', CONTROL_PLANES],
  ['every worker', WORKERS],
  ['every node of that variant', GPU_WORKERS],
  ['every node of that variant', [...CONTROL_PLANES, WORKER]],
];
const SCRIPT = 'docs config-changes';
const PAGE = join(REPOSITORY, 'docs/config-changes.md');

/** test/e2e/cases/changeEffects.ts compares these modelled plans with those of the engine. */
describe('docs/config-changes.md', () => {
  useTalosctl();

  it('has the effect of each change of the stack file', async () => {
    const network = testNetwork(117);
    const nodes = [...CONTROL_PLANES, ...WORKERS];
    const built = parseDocument(labStackFile({ repository: REPOSITORY, network, nodes, linstor: { placeCount: 1 } }));
    const effectsOf = await modelledEffects(built);
    const topics: [title: string, rows: Row[]][] = [];
    for (const [title, changes] of configChanges((address) => network.map(address))) {
      const rows: Row[] = [];
      for (const change of changes) {
        const edited = built.clone();
        applyChange(edited, change);
        rows.push({ change, effects: await effectsOf(edited) });
      }
      topics.push([title, rows]);
    }
    const tables = changeTables(topics, GROUPS);
    if (process.env.PROX_OPS_WRITE_DOCS === '1')
      writeFileSync(PAGE, withGeneratedPart(readFileSync(PAGE, 'utf8'), SCRIPT, tables));
    assert.equal(generatedPart(readFileSync(PAGE, 'utf8'), SCRIPT), tables);
  });
});
