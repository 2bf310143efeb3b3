import assert from 'node:assert/strict';
import { documentsOf, forOlderTalos } from '@prox-ops/operations/talosForm/documents';
import * as fc from 'fast-check';
import { valueAt } from '../../../config/reading/values';
import { validate } from '../../../config/validate';
import { refusedPatches } from '../../../driver/stack/talosCheck';
import { ensureTools } from '../../../tools/index.js';
import { awkwardText, FROM_HELM } from '../../support/awkwardTexts';
import { MachineConfigs } from '../../support/machine-config';
import { twoHosts } from '../../support/two-hosts';

const document = (kind: string, fields: object) => ({ apiVersion: 'v1alpha1', kind, ...fields });
const TRIM = document('FilesystemTrimConfig', { interval: '168h' });

function stack(...patches: unknown[]) {
  const releases = { active: 'a', a: { talos: 'v1.14.8', kubernetes: 'v1.36.3' } };
  return validate(twoHosts({ releases, 'talos.patches.cluster': patches }));
}

describe('a patch on its way to Talos', () => {
  let machines: MachineConfigs;
  before(async () => {
    process.env.PROX_OPS_TALOSCTL ??= (await ensureTools(['talosctl'])).talosctl;
    machines = await MachineConfigs.create();
  });

  it('keeps quoted text that Talos would read as a date or a number, also in a rollback', async () => {
    const annotations = { reviewed: '2026-03-04', size: '1_000', mask: '0b11', '2_0': 'key' };
    const pod = { machine: { pods: [{ apiVersion: 'v1', kind: 'Pod', metadata: { name: 'a', annotations } }] } };
    const [plain, withNewParts] = [
      await machines.of(stack(pod), 'work-1'),
      await machines.of(stack(pod, TRIM), 'work-1'),
    ];
    for (const text of [plain, withNewParts, forOlderTalos(withNewParts)])
      for (const quoted of ['"2026-03-04"', '"1_000"', '"0b11"', '"2_0"']) assert.ok(text.includes(quoted), quoted);
  });

  it('keeps every text through the reader and the writer of talosctl', async () => {
    const indented = ['\n  a: 1\n', '  a\nb\n', '\ta\nb\n'];
    const texts = [FROM_HELM, ...indented, ...(await fc.sample(awkwardText, { seed: 149, numRuns: 250 }))];
    const files = texts.map((content, index) => ({ content, permissions: 420, path: `/var/${index}`, op: 'create' }));
    const annotations = Object.fromEntries(texts.map((text, index) => [`text-${index}`, text]));
    const spec = { containers: [{ name: 'a', args: texts }] };
    const pods = [{ apiVersion: 'v1', kind: 'Pod', metadata: { name: 'a', annotations }, spec }];
    for (const more of [[], [TRIM]]) {
      // Such a patch is too large for a stack file, and would be in its own file.
      const config = stack(...more);
      config.talos.patches.cluster.push({ machine: { files, pods } });
      const [main] = documentsOf(await machines.of(config, 'work-1'));
      assert.deepEqual(valueAt(main, ['machine', 'files']), files);
      assert.deepEqual(valueAt(main, ['machine', 'pods']), pods);
    }
  });

  it('reaches only the control planes with a document that a worker would refuse', async () => {
    const config = stack(
      document('KubeFlannelCNIConfig', { backendMTU: 1420 }),
      document('KubeProxyConfig', { config: { conntrack: { min: 1 } } }),
      TRIM,
    );
    const kinds = async (node: string) =>
      (await machines.of(config, node)).match(/(?<=^kind: )(Kube|File)\w+/gm)?.sort();
    assert.deepEqual(await kinds('ctrl-1'), [
      'FilesystemTrimConfig',
      'KubeFlannelCNIConfig',
      'KubeNetworkConfig',
      'KubeProxyConfig',
    ]);
    assert.deepEqual(await kinds('work-1'), ['FilesystemTrimConfig']);
  });

  it('is called a template or a variable where Talos only sees a value of the wrong form', async () => {
    const link = 'apiVersion: v1alpha1\nkind: LinkConfig\nname: eth1\nmtu: {{ .Data.mtu }}\n';
    const [ofTemplate] = await refusedPatches(stack(link));
    assert.match(ofTemplate?.message ?? '', /^LinkConfig\.mtu has a template, .*\$\{node\.address\}.* Talos refuses/);
    const [ofKey] = await refusedPatches(stack(document('WireguardConfig', { name: 'wg0', privateKey: '${KEY}' })));
    assert.match(ofKey?.message ?? '', /^WireguardConfig\.privateKey has a variable, .*SOPS/);
  });
});
