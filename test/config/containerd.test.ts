import assert from 'node:assert/strict';
import { ignoredContainerdSections } from '../../config/failures/containerd';
import { patchedMachines } from '../../config/failures/machine';
import { validate } from '../../config/validate';
import { smallStack } from '../support/small-stack';

const asFile = (content: string): object => ({
  machine: { files: [{ op: 'create', path: '/etc/cri/conf.d/20-customization.part', content }] },
});
const asDocument = (content: string): object => ({
  apiVersion: 'v1alpha1',
  kind: 'CRICustomizationConfig',
  name: 'metrics',
  content,
});

function ignored(patch: object, talos = 'v1.15.0'): string[] {
  const config = validate(smallStack({ releases: { active: 'a', a: { talos, kubernetes: 'v1.36.3' } } }));
  config.talos.patches.cluster.push(patch as (typeof config.talos.patches.cluster)[number]);
  return ignoredContainerdSections(patchedMachines(config)[0]!).map(({ found }) => found);
}

describe("the sections of containerd's configuration that Talos 1.15 ignores", () => {
  const METRICS = '[plugins."io.containerd.cri.v1.images"]\n  a = 1\n[metrics]\n  address = "0.0.0.0:11234"\n';

  it('are named in a file and in a document, but not for an older release', () => {
    for (const patch of [asFile(METRICS), asDocument(METRICS)]) {
      assert.deepEqual(ignored(patch), ['[metrics]']);
      assert.deepEqual(ignored(patch, 'v1.14.8'), []);
    }
  });

  it('include the address of the debugger, and neither its level nor the new place', () => {
    assert.deepEqual(ignored(asFile('[debug]\n  address = "/run/debug.sock"\n')), ['[debug]']);
    const right = '[debug]\n  level = "debug"\n[plugins."io.containerd.server.v1.metrics"]\n  address = ":11234"\n';
    assert.deepEqual(ignored(asFile(right)), []);
  });
});
