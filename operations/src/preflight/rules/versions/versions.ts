import type { Node } from '../../../clients/kubernetesObjects.js';
import { findingsAbout, type Finding, type FindingOrList, type WayOut } from '../../../runtime/findings/finding.js';
import { insteadOfDowngrade } from './apiServerDowngrade.js';
import { Fleet, parse, type Version, type Versioned } from './fleet.js';
import { removedFromApi, removedFromControlPlane, type MinorUpgrade } from './removed.js';
import type { KubernetesState } from '../../snapshot.js';
import { packagePath } from '../../../runtime/files/packagePath.js';
import { proxOps } from '../../../runtime/findings/remedy.js';
import { command, inSequence, person, withText } from '../../../runtime/findings/ways.js';

const { blocker, warning } = findingsAbout('version');

/** How many minor releases a kubelet may be older than the API server (version skew policy of Kubernetes). */
const KUBELET_BEHIND = 3;

/** Unsupported upgrade paths: skipped minor releases, and kubelets that are newer than the API servers. */
export function versionFindings(
  changes: Versioned[],
  { nodes, pods, removedKinds }: Pick<KubernetesState, 'nodes' | 'pods' | 'removedKinds'>,
  unfinished: string[] = [],
): Finding[] {
  const fleet = new Fleet(nodes, pods, unfinished);
  const served: FindingOrList[] = [];
  const found = changes.flatMap((change) => {
    const { name, role, part } = change;
    const servers = role === 'controlplane' && part !== 'kubelet' && minorsOf(change, fleet.apiServers);
    if (servers) served.push(removedFromApi(name, servers, removedKinds));
    const each = [
      talosPath(change, fleet),
      hiddenDowngrade(change, fleet),
      kubernetesPath(change, fleet),
      servers ? lastOlderApiServer(name, servers, fleet) : [],
      // Checked for every kind of update, because the configuration stays the same.
      servers ? removedFromControlPlane(name, servers, pods) : [],
    ].flat();
    fleet.apply(change);
    return each;
  });
  // All API servers serve the same objects, so only the first updated one reports it.
  return [...found, ...served.flat().slice(0, 1)];
}

/**
 * - cannot finish: an unfinished node needs API servers that are updated only after it.
 * - undoes update: a way back to a minor release that a node still runs. An interrupted update may be the cause.
 */
export type VersionProblem = 'cannot finish' | 'undoes update' | 'unsupported';

export function versionProblem(
  { code, node = '' }: Finding,
  changes: Versioned[],
  nodes: Node[],
  unfinished: string[],
): VersionProblem {
  if (code === 'kubelet-too-new' && unfinished.includes(node)) return 'cannot finish';
  if (code !== 'kubernetes-downgrade') return 'unsupported';
  const wanted = parse(changes.findLast(({ name }) => name === node)?.release?.kubernetes);
  const { kubelets } = new Fleet(nodes, [], unfinished);
  return [...kubelets.values()].some((text) => parse(text)?.minor === wanted?.minor) ? 'undoes update' : 'unsupported';
}

function talosPath({ name, from, release, part }: Versioned, fleet: Fleet): FindingOrList {
  if (part !== undefined) return [];
  const now = fleet.talos.get(name) || from;
  const [old, next] = [parse(now), parse(release?.talos)];
  if (!old || !next || isNext(old, next)) return [];
  const between =
    old.major === next.major
      ? `v${old.major}.${old.minor + Math.sign(next.minor - old.minor)}`
      : `v${old.major + Math.sign(next.major - old.major)}.0`;
  return blocker('talos-minor-skipped', {
    node: name,
    object: 'Talos',
    expected: `one minor release at a time, so ${between} first`,
    found: `${now} -> ${release?.talos}`,
    message: `${name} cannot go from Talos ${now} to ${release?.talos}, because Talos supports one minor release at a time.`,
    next: person(
      `Install ${between} first. With its latest patch release for x, run: ${proxOps(`release ${between}.x`)}\nRoll that out, and then repeat this update.`,
    ),
  });
}

/** A plan shows the release of the state. The machine may run a newer one, after `talosctl upgrade` or an unfinished run. */
function hiddenDowngrade({ name, from, release, part }: Versioned, fleet: Fleet): FindingOrList {
  const now = fleet.talos.get(name) ?? '';
  if (part !== undefined || !release || from === undefined || now === from) return [];
  if (now.localeCompare(release.talos, 'en', { numeric: true }) <= 0) return [];
  return warning('talos-downgrade', {
    node: name,
    object: 'Talos',
    expected: `${from}, as in the state`,
    found: `${name} runs ${now}, and will be downgraded to ${release.talos}`,
    message: `${name} will be downgraded from Talos ${now} to ${release.talos}. The state of this folder has ${from} for it.`,
    next: person(`To keep the newer release: ${proxOps(`release ${now}`)}`),
  });
}

/** Supported are the same minor release, the next or previous one, and the first minor of the next major. */
function isNext(old: Version, next: Version): boolean {
  if (old.major === next.major) return Math.abs(old.minor - next.minor) <= 1;
  return next.major === old.major + 1 && next.minor === 0;
}

function minorsOf({ name, release }: Versioned, running: Map<string, string>): MinorUpgrade | undefined {
  const [now, next] = [parse(running.get(name)), parse(release?.kubernetes)];
  return now && next && { from: now.minor, to: next.minor };
}

function kubernetesPath(change: Versioned, fleet: Fleet): FindingOrList {
  const next = parse(change.release?.kubernetes);
  if (!next) return [];
  const about = { node: change.name, object: 'Kubernetes' };
  if (change.part === 'kubelet')
    return [downgrade(change, next, fleet.kubelets, about), kubeletPath(change, next, fleet, about)].flat();
  if (change.role === 'worker') return kubeletPath(change, next, fleet, about);
  // `apiServerDowngrades` judges the other methods.
  const older = change.part === undefined ? [] : downgrade(change, next, fleet.apiServers, about);
  return [older, controlPlanePath(change, next, fleet, about)].flat();
}

/** Older API servers and kubelets may not understand data that newer ones have written. */
function downgrade(
  { name, role, release }: Versioned,
  next: Version,
  running: Map<string, string>,
  about: About,
): FindingOrList {
  const found = running.get(name);
  const now = parse(found);
  if (!release || !found || !now || next.minor >= now.minor) return [];
  return blocker('kubernetes-downgrade', {
    ...about,
    found: `${found} -> ${release.kubernetes}`,
    message: `${name} cannot go back from Kubernetes ${found} to ${release.kubernetes} in place, because an older minor release may not understand the data of a newer one.`,
    next:
      role === 'worker'
        ? person(`Keep Kubernetes v1.${now.minor} for ${name}.`)
        : insteadOfDowngrade(release.talos, found),
  });
}

function lastOlderApiServer(name: string, { from, to }: MinorUpgrade, fleet: Fleet): FindingOrList {
  const others = fleet.oldest(new Map([...fleet.apiServers].filter(([other]) => other !== name)));
  if (to !== from + 1 || (others && others.minor <= from)) return [];
  return warning('kubernetes-no-way-back', {
    node: name,
    object: 'Kubernetes',
    message: `Once ${name} runs Kubernetes v1.${to}, the only supported way back to v1.${from} is a rebuild from an earlier snapshot of etcd.`,
    next: person(`Make a backup first: ${packagePath('docs/backup.md')}`),
  });
}

type About = Pick<Finding, 'node' | 'object'>;

function kubeletPath({ name, release }: Versioned, next: Version, fleet: Fleet, about: About): FindingOrList {
  const oldest = fleet.oldest(fleet.apiServers);
  if (!release || !oldest || next.minor <= oldest.minor) return [];
  return blocker('kubelet-too-new', {
    ...about,
    found: `kubelet ${release.kubernetes}, the API server of ${oldest.name} is ${oldest.text}`,
    message: `${about.node} cannot get Kubernetes ${release.kubernetes}, because a kubelet must not be newer than an API server, and ${oldest.name} has ${oldest.text}.`,
    next: fleet.unfinished.includes(name)
      ? finishFirst(name, release.talos, oldest.text)
      : person(`Replace ${oldest.name} first; if it was rolled back: ${proxOps(`rollback ${oldest.name} --clear`)}`),
  });
}

/** No API server is updated while a node is out of service, and `abort` cannot bring back a VM that was deleted. */
function finishFirst(name: string, talos: string, kubernetes: string): WayOut {
  const way = inSequence(
    command(
      `go back to Kubernetes ${kubernetes} until ${name} is in service`,
      'release',
      talos,
      '--kubernetes',
      kubernetes,
    ),
    command(`finish ${name} with it`, 'roll', '--nodes', name),
  );
  return withText(way, 'Then repeat this update.');
}

function controlPlanePath({ release }: Versioned, next: Version, fleet: Fleet, about: About): Finding[] {
  const found: Finding[] = [];
  const server = fleet.oldest(fleet.apiServers);
  if (server && Math.abs(next.minor - server.minor) > 1)
    found.push(
      blocker('api-server-skew', {
        ...about,
        found: `${release?.kubernetes}, the API server of ${server.name} is ${server.text}`,
        message: `${about.node} cannot get Kubernetes ${release?.kubernetes}, because API servers may be at most one minor release apart, and ${server.name} has ${server.text}.`,
        next: person(`Update to v1.${server.minor + Math.sign(next.minor - server.minor)} first.`),
      }),
    );
  const kubelet = fleet.oldest(fleet.kubelets);
  if (kubelet && next.minor - kubelet.minor > KUBELET_BEHIND)
    found.push(
      blocker('kubelet-too-old', {
        ...about,
        found: `${release?.kubernetes}, the kubelet of ${kubelet.name} is ${kubelet.text}`,
        message: `${about.node} cannot get Kubernetes ${release?.kubernetes}, because a kubelet may be at most ${KUBELET_BEHIND} minor releases older than an API server, and ${kubelet.name} has ${kubelet.text}.`,
        next: person(`Update ${kubelet.name} first.`),
      }),
    );
  return found;
}
