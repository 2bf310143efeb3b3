import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseDocument } from 'yaml';
import { type Effects, effectsOf } from '../support/change-effects';
import { changeTables, type Row } from '../support/change-table';
import { applyChange, type ConfigChange, configChanges, WORKER } from '../support/config-changes';
import { generatedPart, withGeneratedPart } from '../support/generated-part';
import { useCluster } from '../support/lab-suite';
import { testNetwork } from '../support/network';
import { REPOSITORY } from '../support/stack-files';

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
const BASE = 117;

describe('docs/config-changes.md, the effects of changes to the stack file', () => {
  const address = (production: string) => testNetwork(BASE).map(production);
  let unchanged: string;

  const engine = useCluster({ base: BASE, nodes: [...CONTROL_PLANES, ...WORKERS], linstor: { placeCount: 1 } });

  before(() => void (unchanged = readFileSync(engine.stackFile, 'utf8')));

  function change(...changes: ConfigChange[]): void {
    const document = parseDocument(unchanged);
    for (const one of changes) applyChange(document, one);
    writeFileSync(engine.stackFile, document.toString({ lineWidth: 0 }));
  }

  async function planOf(one: ConfigChange): Promise<Effects> {
    change(one);
    const plan = await engine.proxOps('plan', '--json');
    change();
    return effectsOf(plan);
  }

  it('matches the plans of a cluster', async () => {
    const topics: [title: string, rows: Row[]][] = [];
    const failures: string[] = [];
    for (const [title, changes] of configChanges(address)) {
      const ofTopic: Row[] = [];
      for (const one of changes)
        await planOf(one).then(
          (effects) => ofTopic.push({ change: one, effects }),
          (error: unknown) => failures.push(`${one.key}, ${one.what}: ${String(error)}`),
        );
      topics.push([title, ofTopic]);
    }
    const tables = changeTables(topics, GROUPS);
    if (process.env.PROX_OPS_WRITE_DOCS === '1')
      writeFileSync(PAGE, withGeneratedPart(readFileSync(PAGE, 'utf8'), SCRIPT, tables));
    assert.deepEqual(failures, []);
    assert.equal(generatedPart(readFileSync(PAGE, 'utf8'), SCRIPT), tables);
  }).timeout(60 * 60_000);
});
