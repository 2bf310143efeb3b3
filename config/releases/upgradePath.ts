import semver from 'semver';
import type { Release } from '../schema';
import { isSupportedKubernetes } from './versions';

export type VersionStep = 'none' | 'patch' | 'minor' | 'major' | 'older';

/** The largest part in which two releases differ. */
export function differenceBetween(from: string, to: string): VersionStep {
  if (semver.eq(from, to)) return 'none';
  if (semver.lt(to, from)) return 'older';
  if (semver.major(from) !== semver.major(to)) return 'major';
  return semver.minor(from) === semver.minor(to) ? 'patch' : 'minor';
}

/** An upgrade that is possible now, or after another one. */
export interface NextStep {
  /** v1.12.x */
  releases: string;
  /** See docs/upgrade.md. */
  how: 'in place' | 'replaces nodes';
  /** The newest of them that the image factory has. */
  newest?: string;
  /** The upgrade that must come first, if any. */
  after?: string;
}

/** Possible upgrades of Talos: patch releases, and the next minor release. */
export function nextTalos({ talos, kubernetes }: Release): NextStep[] {
  const here = minorOf(talos);
  const next = minorOf(talos, 1);
  const verdict = isSupportedKubernetes(`${next}.0`, kubernetes);
  const steps: NextStep[] = [{ releases: `${here}.x`, how: 'in place' }];
  if (verdict.ok) return [...steps, { releases: `${next}.x`, how: 'replaces nodes' }];
  // An unknown Talos release is not proposed.
  if (verdict.wrong === 'talos') return steps;
  return [...steps, { releases: `${next}.x`, how: 'replaces nodes', after: verdict.expected }];
}

/** Possible upgrades of Kubernetes: patch releases, and the next minor release if Talos supports it. */
export function nextKubernetes({ talos, kubernetes }: Release): NextStep[] {
  const next = minorOf(kubernetes, 1);
  const steps: NextStep[] = [{ releases: `${minorOf(kubernetes)}.x`, how: 'in place' }];
  if (isSupportedKubernetes(talos, `${next}.0`).ok) return [...steps, { releases: `${next}.x`, how: 'replaces nodes' }];
  const first = [1, 2]
    .map((by) => minorOf(talos, by))
    .find((minor) => isSupportedKubernetes(`${minor}.0`, `${next}.0`).ok);
  if (first === undefined) return steps;
  return [...steps, { releases: `${next}.x`, how: 'replaces nodes', after: `Talos ${first}.x` }];
}

/**
 * The releases that lead from one release to a newer one. Each changes only Talos or only Kubernetes, by at most one minor
 * release, so that a failure has one cause and the only control plane keeps its VM. Talos goes first if it supports the
 * Kubernetes that runs. A minor release in between is written `v1.13.x`.
 * @returns undefined if there is no supported way.
 */
export function upgradeSteps(from: Release, to: Release): Release[] | undefined {
  const steps: Release[] = [];
  const exact = (version: string): string => version.replace(/x$/, '0');
  let at: Release = { talos: from.talos, kubernetes: from.kubernetes };
  for (;;) {
    const options = (['talos', 'kubernetes'] as const).flatMap((part) => {
      const [now, goal] = [exact(at[part]), to[part]];
      if (!semver.lt(now, goal)) return [];
      const isNear = semver.major(goal) > semver.major(now) || semver.minor(goal) <= semver.minor(now) + 1;
      return { ...at, [part]: isNear ? goal : `${minorOf(now, 1)}.x` };
    });
    if (options.length === 0) return steps;
    const next = options.find(({ talos, kubernetes }) => isSupportedKubernetes(exact(talos), exact(kubernetes)).ok);
    if (!next) return undefined;
    steps.push((at = next));
  }
}

/** Why an upgrade is not possible; undefined if it is. The next major release is allowed, with approval. */
export function pathProblem(what: string, from: string, to: string): string | undefined {
  const difference = differenceBetween(from, to);
  const minors = semver.minor(to) - semver.minor(from);
  if (difference === 'minor' && minors > 1)
    return `${what} ${from} -> ${to} skips a minor release, so upgrade to ${minorOf(from, 1)}.x first`;
  if (difference === 'major' && (semver.major(to) !== semver.major(from) + 1 || semver.minor(to) !== 0))
    return `${what} ${from} -> ${to} skips the start of the next major release, so upgrade to v${semver.major(from) + 1}.0.x first`;
  return undefined;
}

function minorOf(release: string, further = 0): string {
  return `v${semver.major(release)}.${semver.minor(release) + further}`;
}
