import { valueAt } from '../../config/reading/values';
import { vmNames, vmTags } from '../../policies/naming';
import { UNKNOWN } from '../support/policies';
import { testPolicy } from '../support/policy-cases';
import { changed, cluster, configureStack, withProps } from '../support/policy-cluster';

const node = (props: Record<string, unknown>) => withProps(cluster(), 'k8s-work-1-vm', props);
const tags = (...list: string[]) => node({ tags: list });
const template = (props: Record<string, unknown>) => withProps(cluster(), 'template-a-odin-standard', props);

describe('policies/naming', () => {
  testPolicy(vmNames, ({ passes, fails, cannotRun }) => {
    passes('names of the plan', cluster);
    passes('the vmName of the stack file', () => {
      configureStack((raw) => Object.assign(valueAt(raw, ['nodes', 'k8s-work-1']) as object, { vmName: 'w1' }));
      return node({ name: 'w1' });
    });
    fails('another name', () => node({ name: 'k8s-work-2' }), /k8s-work-1: .* k8s-work-2 instead of k8s-work-1/);
    fails('no name', () => node({ name: undefined }), /its name is missing/);
    fails('a template named like a node', () => template({ name: 'k8s-work-1' }), /talos-RELEASE/);
    cannotRun('the name', () => node({ name: UNKNOWN.text }), /name/);
  });

  testPolicy(vmTags, ({ passes, fails, cannotRun }) => {
    passes('tags that the update leaves alone', () =>
      changed(tags('k8s'), 'k8s-work-1-vm', { ignoreChanges: ['tags'] }),
    );
    passes('tags of the plan', cluster);
    passes('further tags', () => tags('prox-ops', 'worker', 'rack_1', 'room.2'));
    fails('no tag prox-ops', () => tags('worker'), /k8s-work-1: .* tag prox-ops .* has worker/);
    fails('no role', () => tags('prox-ops'), /controlplane or worker/);
    fails('two roles', () => tags('prox-ops', 'worker', 'controlplane'), /controlplane or worker/);
    fails('upper case', () => tags('prox-ops', 'worker', 'Rack'), /tag Rack.* lower-case/);
    fails('the same tag twice', () => tags('prox-ops', 'worker', 'a', 'a'), /twice/);
    fails('no tags', () => node({ tags: undefined }), [/tag prox-ops .* no tags/, /controlplane or worker/]);
    fails('a template without its tag', () => template({ tags: ['prox-ops'] }), /the tag template would miss/);
    fails(
      'nodes without a required tag',
      () => tags('prox-ops', 'worker'),
      Array(15).fill(/the tag backup-daily/) as RegExp[],
      {
        required: ['backup-daily'],
      },
    );
    cannotRun('the tags', () => node({ tags: UNKNOWN.list }), /tags/);
  });
});
