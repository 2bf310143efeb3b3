import { type Finding, findingsAbout } from '@prox-ops/operations/runtime/findings/finding';
import { named } from '@prox-ops/operations/runtime/words';
import { person } from '@prox-ops/operations/runtime/findings/ways';
import { differencesOfKind } from '../../../config/planner/differences';
import type { PlannedNode } from '../rollPlan';

const remove = (object: string): string =>
  `If you have turned it off, delete it once its successor runs: kubectl -n kube-system delete ${object}`;

/** Talos creates the objects of its manifests once. It never updates or deletes one. */
const STORED_ONLY: { settings: RegExp; object: string; stays: string; advice: string }[] = [
  {
    settings: /^cluster\.proxy\.disabled$/,
    object: 'kube-proxy',
    stays: 'A kube-proxy that exists keeps running',
    advice: remove('daemonset kube-proxy'),
  },
  {
    settings: /^cluster\.coreDNS\.disabled$/,
    object: 'CoreDNS',
    stays: 'A CoreDNS that exists keeps running',
    advice: remove('deployment coredns'),
  },
  {
    settings:
      /^(cluster\.(inlineManifests|extraManifests|network\.cni\.urls|externalCloudProvider\.manifests)|KubeExternalManifestConfig)\b/,
    object: 'manifests',
    stays: 'The objects of these manifests that exist already stay as they are',
    advice: 'Change or delete them with kubectl, or in the repository of your GitOps tool.',
  },
];

/** Settings that Talos stores, and does not bring to an existing object. Afterwards, `findUnapplied` names that object. */
export function storedOnly(nodes: Pick<PlannedNode, 'role' | 'differences'>[]): Finding[] {
  const changed = nodes
    .filter(({ role }) => role === 'controlplane')
    .flatMap(({ differences }) => differencesOfKind(differences, 'setting').map(({ name }) => name));
  return STORED_ONLY.flatMap(({ settings, object, stays, advice }) => {
    const names = [...new Set(changed.filter((name) => settings.test(name)))];
    if (names.length === 0) return [];
    const message = `${stays}, because Talos only creates missing objects after a change of ${named(names)}.`;
    return findingsAbout('node').warning('setting-only-stored', { object, message, next: person(advice) });
  });
}
