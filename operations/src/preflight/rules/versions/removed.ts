import type { Pod } from '../../../clients/kubernetesObjects.js';
import type { Kubernetes } from '../../../clients/kubernetes.js';
import { parseApiPath } from '../../../clients/apiPath.js';
import type { ApiPath } from '../../../clients/permissions.js';
import { findingsAbout, type FindingOrList } from '../../../runtime/findings/finding.js';
import { listed } from '../../../runtime/errors.js';
import { named } from '../../../runtime/words.js';
import { person } from '../../../runtime/findings/ways.js';
import { isStatic } from '../../../workloads/objects.js';
import { optionText, refusedOptions, type ComponentFlags } from './kubernetesOptions.js';

const { blocker } = findingsAbout('version');

/** Kinds whose last version a minor release removed. Their objects stay in etcd, but can no longer be read or deleted. */
const REMOVED_KINDS: Readonly<Record<number, readonly ApiPath<'list'>[]>> = {
  32: ['/apis/resource.k8s.io/v1alpha3/podschedulingcontexts'],
  37: ['/apis/scheduling.k8s.io/v1alpha2/workloads', '/apis/scheduling.k8s.io/v1alpha2/podgroups'],
};

/** Number of objects of each removed kind, by the path of the kind. */
export type RemovedKinds = Record<string, number>;

/** Counts the objects of every kind in the table, regardless of the planned release. */
export async function countRemovedKinds(kubernetes: Kubernetes): Promise<RemovedKinds> {
  const paths = Object.values(REMOVED_KINDS).flat();
  const counts = await Promise.all(
    paths.map(async (path) => [path, (await kubernetes.list(path))?.length ?? 0] as const),
  );
  return Object.fromEntries(counts);
}

/** The current and the new minor release of a component. */
export interface MinorUpgrade {
  from: number;
  to: number;
}

/** Settings of a control plane's static pods that the new release has removed. */
export function removedFromControlPlane(node: string, step: MinorUpgrade, pods: Pod[]): FindingOrList {
  const started = pods.filter((pod) => isStatic(pod) && pod.spec?.nodeName === node).flatMap(startedComponent);
  // The component runs, so its current release has all of its settings.
  const found = started.flatMap((component) =>
    refusedOptions(component, step.to)
      .filter(({ since = 0 }) => since > step.from && since <= step.to)
      .map((option) => `${component.name}: ${optionText(option)}`),
  );
  if (found.length === 0) return [];
  return blocker('kubernetes-setting-removed', {
    node,
    object: 'Kubernetes',
    found: listed(found),
    message: `Kubernetes v1.${step.to} would not start on ${node}, because the node has settings that this release has removed or locked (${listed(found)}).`,
    next: person(
      'First remove them from the machine configuration patches, and roll that out with the current release.',
    ),
  });
}

/** Objects that can no longer be read or deleted after the update of the API servers. */
export function removedFromApi(node: string, step: MinorUpgrade, kinds: RemovedKinds): FindingOrList {
  const found = Object.entries(REMOVED_KINDS)
    .flatMap(([minor, paths]) => (Number(minor) > step.from && Number(minor) <= step.to ? paths : []))
    .flatMap((path) => ((kinds[path] ?? 0) > 0 ? [`${kinds[path]} ${kindOf(path)}`] : []));
  if (found.length === 0) return [];
  return blocker('kubernetes-kind-removed', {
    node,
    object: 'Kubernetes',
    found: listed(found),
    message: `After the update of ${node}, some objects could no longer be read or deleted, because Kubernetes v1.${step.to} has removed their kind: ${named(found)}.`,
    next: person('Before the update, delete them or migrate them to the newer kind.'),
  });
}

/** The name for `kubectl get`. */
function kindOf(path: string): string {
  const { resource, version, group } = parseApiPath(path) ?? { resource: path, version: '', group: '' };
  return `${resource}.${version}.${group}`;
}

function startedComponent({ spec }: Pod): ComponentFlags[] {
  const [container] = spec?.containers ?? [];
  const name = /\/(kube-apiserver|kube-controller-manager|kube-scheduler):/.exec(container?.image ?? '')?.[1];
  if (!container || name === undefined) return [];
  const words = [...(container.command ?? []), ...(container.args ?? [])];
  const flags = words.flatMap((word) => {
    const [, flag, value = ''] = /^--([^=]+)=?(.*)$/.exec(word) ?? [];
    return flag === undefined ? [] : [[flag, value] as const];
  });
  return [{ name, flags: new Map(flags) }];
}
