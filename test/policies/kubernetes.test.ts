import { rbacWithoutWildcards, workloadsNonRoot, workloadsWithLimits } from '../../policies/kubernetes';
import { UNKNOWN } from '../support/policies';
import { testPolicy } from '../support/policy-cases';
import { cluster, described } from '../support/policy-cluster';

const role = (...rules: object[]) => [
  described('kubernetes:rbac.authorization.k8s.io/v1:ClusterRole', 'driver', { rules }),
];
const RULE = { apiGroups: [''], resources: ['nodes'], verbs: ['get', 'list'] };

const SAFE = {
  name: 'main',
  securityContext: { runAsNonRoot: true, allowPrivilegeEscalation: false },
  resources: { limits: { cpu: '1', memory: '64Mi' } },
};
const pod = (container: object, spec: object = {}) => [
  described('kubernetes:core/v1:Pod', 'app', { spec: { containers: [{ ...SAFE, ...container }], ...spec } }),
];
const runnerSet = (container: object) => [
  described('kubernetes:actions.github.com/v1alpha1:AutoscalingRunnerSet', 'app', {
    spec: { template: { spec: { containers: [{ ...SAFE, ...container }] } } },
  }),
];
const workflow = (container: object) => [
  described('kubernetes:argoproj.io/v1alpha1:WorkflowTemplate', 'app', {
    spec: {
      templates: [
        { name: 'all', steps: [] },
        { name: 'one', container: { ...SAFE, ...container } },
      ],
    },
  }),
];
const context = (securityContext: object) => ({ securityContext });
const exceptions = {
  exceptions: [{ subject: 'app', until: '2999-01-01', by: 'Ada', reason: 'a satellite needs the disks' }],
};

describe('policies/kubernetes', () => {
  testPolicy(rbacWithoutWildcards, ({ passes, fails, cannotRun }) => {
    passes('rules without wildcards', () => role(RULE));
    passes('no RBAC', cluster);
    for (const field of ['apiGroups', 'resources', 'verbs', 'nonResourceURLs'])
      fails(
        field,
        () => role(RULE, { ...RULE, [field]: ['get', '*'] }),
        new RegExp(`driver: .* rules\\[1\\]\\.${field} `),
      );
    fails(
      'cluster-admin',
      () => [
        described('kubernetes:rbac.authorization.k8s.io/v1:ClusterRoleBinding', 'b', {
          roleRef: { name: 'cluster-admin' },
        }),
      ],
      /b: .* cluster-admin/,
    );
    cannotRun(
      'the verbs of one rule',
      () => role({ ...RULE, verbs: UNKNOWN.list }, { ...RULE, verbs: ['*'] }),
      /verbs/,
      [/rules\[1\]\.verbs/],
    );
  });

  testPolicy(workloadsNonRoot, ({ passes, fails, cannotRun }) => {
    passes('a pod as another user than root', () => pod({}));
    passes('a runner set', () => runnerSet({}));
    passes('a workflow', () => workflow({}));
    for (const made of [runnerSet, workflow])
      fails(`root in ${made.name}`, () => made(context({ runAsUser: 0 })), /app: .* main .* runAsUser: 0/);
    passes('a setting of the whole pod', () =>
      pod(context({ allowPrivilegeEscalation: false }), { securityContext: { runAsNonRoot: true } }),
    );
    fails(
      'no runAsNonRoot',
      () => pod(context({ allowPrivilegeEscalation: false })),
      /app: .* main .* runAsNonRoot: true/,
    );
    fails('runAsNonRoot: false', () => pod(context({ runAsNonRoot: false })), /runAsNonRoot/);
    fails('runAsUser: 0', () => pod(context({ runAsNonRoot: true, runAsUser: 0 })), /sets runAsUser: 0/);
    fails('privileged', () => pod(context({ ...SAFE.securityContext, privileged: true })), /sets privileged: true/);
    fails('privilege escalation', () => pod(context({ runAsNonRoot: true })), /lacks allowPrivilegeEscalation: false/);
    fails('an init container', () => pod({}, { initContainers: [{ name: 'init' }] }), / init .* runAsNonRoot/);
    fails(
      'a cron job as root',
      () => [
        described('kubernetes:batch/v1:CronJob', 'job', {
          spec: { jobTemplate: { spec: { template: { spec: { containers: [{ name: 'c' }] } } } } },
        }),
      ],
      /job: The container c /,
    );
    passes('with an exception', () => pod(context({ privileged: true })), exceptions);
    cannotRun(
      'the context of one of two',
      () => pod({ securityContext: UNKNOWN.object }, { initContainers: [{ name: 'i' }] }),
      /securityContext/,
      [/container i/],
    );
  });

  testPolicy(workloadsWithLimits, ({ passes, fails, cannotRun }) => {
    passes('both limits', () => pod({}));
    fails('no limits', () => pod({ resources: {} }), /app: .* main .* resources\.limits for cpu and memory/);
    fails('no memory limit', () => pod({ resources: { limits: { cpu: '1' } } }), /limits for memory and there/);
    fails(
      'a deployment without limits',
      () => [
        described('kubernetes:apps/v1:Deployment', 'd', {
          spec: { template: { spec: { containers: [{ name: 'c' }] } } },
        }),
      ],
      /d: The container c .* cpu and memory/,
    );
    passes('with an exception', () => pod({ resources: {} }), exceptions);
    cannotRun('the limits', () => pod({ resources: { limits: UNKNOWN.object } }), /limits/);
  });
});
