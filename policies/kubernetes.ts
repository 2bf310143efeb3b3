import type { types } from '@pulumi/kubernetes';
import { named } from '@prox-ops/operations/runtime/words';
import { checkException } from '../config/values/exceptions';
import { resourcePolicy } from './support/define';

const RBAC = 'kubernetes:rbac.authorization.k8s.io/v1:';

export const rbacWithoutWildcards = resourcePolicy(
  'rbac-without-wildcards',
  'A wildcard also grants access to secrets, nodes, roles, and whatever is installed later.',
  [`${RBAC}Role`, `${RBAC}ClusterRole`, `${RBAC}RoleBinding`, `${RBAC}ClusterRoleBinding`],
  ({ resource, unknowns, report }) => {
    unknowns.attempt(() => {
      const role = resource.props.roleRef as { name?: string } | undefined;
      if (role?.name === 'cluster-admin')
        report(
          `${resource.name}: This binding grants full control of the cluster, because its role is cluster-admin. ` +
            'Bind a role with only the permissions that are needed.',
        );
    });
    const rules = (resource.props.rules ?? []) as Partial<types.output.rbac.v1.PolicyRule>[];
    unknowns.each(Array.from(rules).entries(), ([index, rule]) => {
      for (const field of ['apiGroups', 'resources', 'verbs', 'nonResourceURLs'] as const)
        if (rule[field]?.includes('*'))
          report(
            `${resource.name}: This role grants more than is needed, because rules[${index}].${field} has *. ` +
              'List the names instead.',
          );
    });
  },
);

type Container = types.output.core.v1.Container;
type PodSpec = Partial<types.output.core.v1.PodSpec>;
type Template = { spec?: PodSpec };

const WORKLOADS = [
  'kubernetes:core/v1:Pod',
  'kubernetes:apps/v1:Deployment',
  'kubernetes:apps/v1:DaemonSet',
  'kubernetes:apps/v1:StatefulSet',
  'kubernetes:apps/v1:ReplicaSet',
  'kubernetes:batch/v1:Job',
  'kubernetes:batch/v1:CronJob',
  'kubernetes:actions.github.com/v1alpha1:AutoscalingRunnerSet',
  'kubernetes:argoproj.io/v1alpha1:WorkflowTemplate',
];

/** The spec of the pods that a workload creates. */
function podSpec(props: Record<string, unknown>): PodSpec {
  const spec = (props.spec ?? {}) as PodSpec & {
    template?: Template;
    jobTemplate?: { spec?: { template?: Template } };
    templates?: { container?: Container }[];
  };
  // A workflow's templates share one securityContext: the spec's.
  const { securityContext, templates } = spec;
  if (!templates) return spec.jobTemplate?.spec?.template?.spec ?? spec.template?.spec ?? spec;
  const containers = Array.from(templates).flatMap(({ container }) => container ?? []);
  return { ...(securityContext && { securityContext }), containers };
}

function containers(pod: PodSpec): Container[] {
  return [...Array.from(pod.initContainers ?? []), ...Array.from(pod.containers ?? [])];
}

/** A policy on every container of a workload. @param problem continues the sentence "The container NAME". */
function containerPolicy(
  name: 'workloads-non-root' | 'workloads-with-limits',
  description: string,
  problem: (container: Container, pod: PodSpec) => string | undefined,
) {
  return resourcePolicy(name, description, WORKLOADS, ({ resource, settings, unknowns, report }) => {
    const pod = podSpec(resource.props);
    unknowns.each(containers(pod), (container) => {
      const found = problem(container, pod);
      const verdict = checkException(settings.exceptions, resource.name);
      if (found === undefined || verdict.excused) return;
      report(
        `${resource.name}: The container ${container.name ?? '?'} ${found} and ${verdict.hint}. ` +
          "Change the pod's template.",
      );
    });
  });
}

export const workloadsNonRoot = containerPolicy(
  'workloads-non-root',
  'A container that runs as root is one kernel bug away from the node and its disks.',
  ({ securityContext: own }, { securityContext: pod }) => {
    if (own?.privileged === true) return 'has full access to its node, because it sets privileged: true';
    if ((own?.runAsUser ?? pod?.runAsUser) === 0) return 'runs as root, because it sets runAsUser: 0';
    if ((own?.runAsNonRoot ?? pod?.runAsNonRoot) !== true)
      return 'may run as root, because it lacks runAsNonRoot: true';
    if (own?.allowPrivilegeEscalation !== false)
      return 'can gain privileges, because it lacks allowPrivilegeEscalation: false';
    return undefined;
  },
);

export const workloadsWithLimits = containerPolicy(
  'workloads-with-limits',
  'A container without limits can use all of the node’s memory, and the kernel then kills other pods.',
  ({ resources }) => {
    const missing = ['cpu', 'memory'].filter((name) => resources?.limits?.[name] === undefined);
    return missing.length === 0
      ? undefined
      : `can starve other pods, because it lacks resources.limits for ${named(missing)}`;
  },
);
