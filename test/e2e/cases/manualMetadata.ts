import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Node } from '../../../operations/src/clients/kubernetesObjects';
import { cordoned, generations } from '../../support/engine-cluster';
import type { EngineLab } from '../../support/engine-lab';
import { QUICK_ROLL, replacingVmOf } from '../../support/rollout-cluster';

const TAINT = { key: 'dedicated', value: 'home', effect: 'PreferNoSchedule' };

/** Needs a worker that can be replaced, and leaves it with a label and an annotation. */
export function testManualMetadata(engine: EngineLab, name: string): void {
  describe('what was set on a Node with kubectl', () => {
    async function kubectl(...args: string[]): Promise<string> {
      const { code, output } = await engine.runWith({}, 'kubectl', '--kubeconfig', kubeconfig(), ...args);
      assert.equal(code, 0, output);
      return output;
    }
    const kubeconfig = () => join(engine.project, 'admin.kubeconfig');
    const read = async () => JSON.parse(await kubectl('get', 'node', name, '-ojson', '--show-managed-fields')) as Node;
    const shown = ({ metadata: { labels, annotations }, spec }: Node) => ({
      label: labels?.['zigbee'],
      annotation: annotations?.['note'],
      taint: spec?.taints?.find(({ key }) => key === TAINT.key),
      ofController: labels?.['example.com/feature'],
    });
    const MANUAL = { label: 'true', annotation: 'in the attic', taint: TAINT };

    before(async () => {
      writeFileSync(kubeconfig(), await engine.lab.parts.kubernetes.adminKubeconfig(), { mode: 0o600 });
      await kubectl('label', 'node', name, 'zigbee=true');
      await kubectl('annotate', 'node', name, 'note=in the attic');
      await kubectl('taint', 'node', name, 'dedicated=home:PreferNoSchedule');
      await kubectl('label', 'node', name, 'example.com/feature=true', '--field-manager=nfd-master');
    });
    after(() => kubectl('taint', 'node', name, 'dedicated-'));

    it('stays in a replacement, because the Node outlives its VM', async () => {
      const before = await read();
      await engine.exits(0, ...QUICK_ROLL, '--replace', name);
      const node = await read();
      assert.equal(node.metadata.uid, before.metadata.uid);
      assert.deepEqual(shown(node), { ...MANUAL, ofController: 'true' });
      // The cordon has taken the whole list from kubectl, so the manager says nothing about one taint.
      const managers = ({ metadata }: Node) =>
        metadata.managedFields?.filter(({ fieldsV1 }) => fieldsV1?.['f:spec']?.['f:taints']).map((one) => one.manager);
      assert.deepEqual([managers(before), managers(node)], [['kubectl-taint'], ['kube-controller-manager']]);
    });

    it('comes back in a direct pulumi up if the Node is deleted, without the label of a controller', async () => {
      const [before, machine, deletions] = [await read(), generations(engine)[name], [] as Promise<unknown>[]];
      // A cloud controller deletes the Node with its VM.
      const stop = engine.lab.world.events.on('vm.deleted', (vm) => {
        if (vm.name === name) deletions.push(kubectl('delete', 'node', name));
      });
      await engine
        .pulumiSucceeds('up', '--yes', '--skip-preview', ...(await replacingVmOf(engine, name)))
        .finally(stop);
      await Promise.all(deletions);
      const node = await read();
      assert.notEqual(generations(engine)[name], machine);
      assert.notEqual(node.metadata.uid, before.metadata.uid);
      assert.deepEqual(shown(node), { ...MANUAL, ofController: undefined });
      assert.equal(await cordoned(engine, name), false);
    });
  });
}
