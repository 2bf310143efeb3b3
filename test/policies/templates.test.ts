import { nodeTemplatePresent, previousReleaseBootable } from '../../policies/templates';
import { UNKNOWN } from '../support/policies';
import { changed, configureStack, cluster, withProps } from '../support/policy-cluster';
import { testPolicy } from '../support/policy-cases';
import { production } from '../support/stack-files';

const TEMPLATE = 'template-a-thor-standard';
const without = (name: string) => cluster().filter((resource) => resource.name !== name);

function twoReleases() {
  const b = { talos: 'v1.12.4', kubernetes: 'v1.34.1' };
  configureStack((raw) => Object.assign(raw['releases'] ?? {}, { b }));
  const config = production();
  return cluster({ ...config, releases: { ...config.releases, b } });
}

describe('policies/templates', () => {
  testPolicy(nodeTemplatePresent, ({ passes, fails, cannotRun }) => {
    passes('every template', cluster);
    fails('a missing template', () => without('template-a-thor-gpu'), /k8s-work-4: .* VM id 9007/);
    passes('a VM that keeps the template that it names', () =>
      changed(withProps(cluster(), 'k8s-work-1-vm', { clone: { vmId: 9999 } }), 'k8s-work-1-vm', {
        ignoreChanges: ['clone'],
      }),
    );
    fails(
      'a VM that is no clone',
      () => withProps(cluster(), 'k8s-work-1-vm', { clone: undefined }),
      /VM id undefined/,
    );
    fails(
      'a template of another release',
      () => withProps(cluster(), 'template-a-heimdall-gpu', { description: 'Talos v1.10.0, schematic x' }),
      /k8s-work-13|k8s-work-14: .* has "Talos v1\.10\.0, schematic x" instead of "Talos v1\.11\.3, schematic b+"/,
    );
    cannotRun(
      'the description of one template, when another is missing',
      () => withProps(without('template-a-thor-gpu'), 'template-a-heimdall-gpu', { description: UNKNOWN.text }),
      /description/,
      [/k8s-work-4: .* there is no template/],
    );
  });

  testPolicy(previousReleaseBootable, ({ passes, fails, cannotRun }) => {
    passes('one release', cluster);
    passes('two releases', twoReleases);
    passes('a stack without nodes', () => []);
    fails(
      'a missing template of the active slot',
      () => without(TEMPLATE),
      /a-thor-standard .* 9006, Talos v1\.11\.3.* thor/,
    );
    fails(
      'a missing template of the other slot',
      () => twoReleases().filter(({ name }) => name !== 'template-b-thor-standard'),
      /from the template b-thor-standard \(VM id 9016, Talos v1\.12\.4/,
    );
    cannotRun('the VM id of a template', () => withProps(cluster(), TEMPLATE, { vmId: UNKNOWN.number }), /vmId/);
  });
});
