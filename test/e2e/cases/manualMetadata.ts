import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Node } from '../../../operations/src/clients/kubernetesObjects';
import { cordoned, generations, killAfter } from '../../support/engine-cluster';
import type { EngineLab } from '../../support/engine-lab';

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

    /** Deletes the Node with its VM, as a cloud controller does. */
    async function withCloudController(act: () => Promise<unknown>): Promise<void> {
      const [before, deletions] = [await read(), [] as Promise<unknown>[]];
      const stop = engine.lab.world.events.on('vm.deleted', (vm) => {
        if (vm.name === name) deletions.push(kubectl('delete', 'node', name));
      });
      await act().finally(stop);
      await Promise.all(deletions);
      assert.notEqual((await read()).metadata.uid, before.metadata.uid);
    }

    async function replaceDirectly(): Promise<void> {
      const before = generations(engine)[name];
      const { deployment } = JSON.parse((await engine.pulumi(['stack', 'export'])).stdout);
      const urns: string[] = deployment.resources.map(({ urn }: { urn: string }) => urn);
      const vm = urns.find((urn) => urn.endsWith(`VmLegacy::${name}-vm`)) ?? assert.fail();
      await engine.pulumiSucceeds('up', '--yes', '--skip-preview', '--replace', vm);
      assert.notEqual(generations(engine)[name], before);
    }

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
      await engine.exits(0, 'roll', '--yes', '--replace', name);
      const node = await read();
      assert.equal(node.metadata.uid, before.metadata.uid);
      assert.deepEqual(shown(node), { ...MANUAL, ofController: 'true' });
      // The cordon has taken the whole list from kubectl, so the manager says nothing about one taint.
      const managers = ({ metadata }: Node) =>
        metadata.managedFields?.filter(({ fieldsV1 }) => fieldsV1?.['f:spec']?.['f:taints']).map((one) => one.manager);
      assert.deepEqual([managers(before), managers(node)], [['kubectl-taint'], ['kube-controller-manager']]);
    });

    it('comes back in a direct pulumi up if the Node is deleted, without the label of a controller', async () => {
      await withCloudController(replaceDirectly);
      assert.deepEqual(shown(await read()), { ...MANUAL, ofController: undefined });
      assert.equal(await cordoned(engine, name), false);
    });

    it('comes back after a killed run if the Node is deleted', async () => {
      await withCloudController(async () => {
        await killAfter(engine, 'vm.deleted', 'roll', '--yes', '--replace', name);
        await engine.exits(0, 'roll', '--yes');
      });
      assert.deepEqual(shown(await read()), { ...MANUAL, ofController: undefined });
      await engine.exits(0, 'health');
    });
  });
}
