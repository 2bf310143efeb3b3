import { vmNames, vmTags } from '../../policies/naming';
import { UNKNOWN } from '../support/policies';
import { testPolicy } from '../support/policy-cases';
import { cluster, withProps } from '../support/policy-cluster';

const node = (props: Record<string, unknown>) => withProps(cluster(), 'k8s-work-1-vm', props);
const tags = (...list: string[]) => node({ tags: list });
const template = (props: Record<string, unknown>) => withProps(cluster(), 'template-a-odin-standard', props);

describe('policies/naming', () => {
  testPolicy(vmNames, ({ passes, fails, cannotRun }) => {
    passes('names of the plan', cluster);
    fails(
      'another name',
      () => node({ name: 'k8s-work-2' }),
      /k8s-work-1: .* its name is k8s-work-2 instead of k8s-work-1/,
    );
    fails('no name', () => node({ name: undefined }), /its name is missing/);
    fails(
      'a template named like a node',
      () => template({ name: 'k8s-work-1' }),
      /This template .* instead of talos-RELEASE/,
    );
    cannotRun('the name', () => node({ name: UNKNOWN.text }), /name/);
  });

  testPolicy(vmTags, ({ passes, fails, cannotRun }) => {
    passes('tags of the plan', cluster);
    passes('further tags', () => tags('prox-ops', 'worker', 'rack_1', 'room.2'));
    fails(
      'no tag prox-ops',
      () => tags('worker'),
      /k8s-work-1: .* the tag prox-ops would miss this one, which has worker/,
    );
    fails('no role', () => tags('prox-ops'), /needs either the tag controlplane or worker/);
    fails('two roles', () => tags('prox-ops', 'worker', 'controlplane'), /needs either the tag/);
    fails('upper case', () => tags('prox-ops', 'worker', 'Rack'), /the tag Rack, because .* only lower-case letters/);
    fails('the same tag twice', () => tags('prox-ops', 'worker', 'a', 'a'), /one of its tags .* occurs twice/);
    fails('no tags', () => node({ tags: undefined }), [
      /the tag prox-ops would miss this one, which has no tags/,
      /needs either the tag/,
    ]);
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
