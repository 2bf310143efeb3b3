import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { type Document, parseDocument } from 'yaml';
import { type Effects, effectsOf, modelledEffects } from '../../support/change-effects';
import { applyChange, configChanges, type Edit, WORKER } from '../../support/config-changes';
import { withEdits } from '../../support/engine-cluster';
import type { EngineLab } from '../../support/engine-lab';
import { testNetwork } from '../../support/network';
import { useTalosctl } from '../../support/running-cluster';

/** Rows of the page, each with the node that it is made on instead of the page's worker. */
const PLANS: Record<string, [what: string, node?: string][]> = {
  'a change of each node by another method': [
    ['a tag added', 'k8s-ctrl-1'],
    ['a trunk for Multus', 'k8s-ctrl-2'],
    ['more cores', 'k8s-ctrl-3'],
    ['a node removed', 'k8s-work-1'],
    ['a larger data disk', 'k8s-work-2'],
    ['UEFI', 'k8s-work-3'],
    ['a node added'],
  ],
  'a patch release of Talos': [['a patch release of Talos']],
  'a patch release of Kubernetes': [['a patch release of Kubernetes']],
  'a new image for one variant, and a restart of the others': [['a kernel argument'], ['another CPU type']],
  'changes that reach no node': [
    ['timeouts, attempts'],
    ['switched off'],
    ['a release in the other slot, not active'],
    ['another storage for data disks'],
  ],
  'a setting that the cluster must keep': [['another virtual address']],
  'another name of the cluster': [['another name of the cluster']],
};

/** Needs a new cluster with three control planes and k8s-work-1 to k8s-work-4, and changes nothing. */
export function testChangeEffects(engine: EngineLab, base: number): void {
  describe('the model behind docs/config-changes.md', () => {
    const changes = configChanges((address) => testNetwork(base).map(address)).flatMap(([, ofTopic]) => ofTopic);
    const stackFile = (): Document => parseDocument(readFileSync(engine.stackFile, 'utf8'));
    let modelled: (edited: Document) => Promise<Effects>;

    useTalosctl();
    before(async () => void (modelled = await modelledEffects(stackFile())));

    for (const [title, rows] of Object.entries(PLANS))
      it(`agrees with the engine's plan for ${title}`, () =>
        withEdits(engine, async () => {
          const edited = stackFile();
          for (const [what, node = WORKER] of rows) {
            const change = changes.find((one) => one.what === what) ?? assert.fail(what);
            const onNode = ([path, value]: Edit): Edit => [path.map((key) => (key === WORKER ? node : key)), value];
            applyChange(edited, { ...change, edits: change.edits.map(onNode) });
          }
          writeFileSync(engine.stackFile, edited.toString({ lineWidth: 0 }));
          assert.deepEqual(effectsOf(await engine.proxOps('plan', '--json')), await modelled(edited));
        }));
  });
}
