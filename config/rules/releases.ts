import semver from 'semver';
import { hasHostnameDocument } from '../releases/contract';
import { Problem } from '../problem';
import type { StackConfig } from '../schema';
import { isSupportedKubernetes, OLDEST_TALOS } from '../releases/versions';
import { nodesOf, rule, type Rule } from './rule';

/** Talos and Kubernetes releases. */
export const RELEASE_RULES: Rule[] = [
  rule(['releases'], ({ releases }) => {
    const { active } = releases;
    if (releases[active]) return [];
    return [
      new Problem(
        ['releases', 'active'],
        'a slot with a release',
        `${active}, which is empty`,
        `The active slot ${active} has no release. Add releases.${active}, or make the other slot active.`,
      ),
    ];
  }),

  rule(['releases', 'nodes'], ({ releases, nodes }) =>
    nodesOf({ nodes }).flatMap(([name, { release }]) => {
      if (release === undefined || releases[release]) return [];
      return [
        new Problem(
          ['nodes', name, 'release'],
          'a slot with a release',
          `${release}, which is empty`,
          `${name} is held on the slot ${release}, which has no release. ` +
            `Add releases.${release}, or remove this key.`,
        ),
      ];
    }),
  ),

  rule(['releases'], (config) =>
    filled(config)
      .filter(([, { talos }]) => semver.lt(talos, OLDEST_TALOS))
      .map(([slot, { talos }]) => {
        const expected = `Talos ${OLDEST_TALOS} or newer, which has installer images for Proxmox`;
        return new Problem(['releases', slot, 'talos'], expected, talos);
      }),
  ),

  rule(['releases'], (config) =>
    filled(config).flatMap(([slot, { talos, kubernetes }]) => {
      if (semver.lt(talos, OLDEST_TALOS)) return [];
      const verdict = isSupportedKubernetes(talos, kubernetes);
      if (verdict.ok) return [];
      return [new Problem(['releases', slot, verdict.wrong], verdict.expected, verdict.found)];
    }),
  ),

  rule(['talos', 'releases'], ({ talos: { contract }, releases }) => {
    if (contract === undefined || !hasHostnameDocument(contract)) return [];
    return filled({ releases })
      .filter(([, { talos }]) => semver.lt(talos, '1.12.0-alpha.0'))
      .map(([slot, { talos }]) => {
        const expected = `Talos v1.12 or newer, because talos.contract is ${contract}`;
        return new Problem(
          ['releases', slot, 'talos'],
          expected,
          talos,
          `Talos ${talos} cannot read the machine configuration, because talos.contract is ${contract}. ` +
            'Use Talos v1.12 or newer.',
        );
      });
  }),

  // Both releases run while control planes are replaced, and API servers may be only one minor version apart.
  rule(['releases'], ({ releases: { a, b } }) => {
    if (!a || !b) return [];
    const [left, right] = [semver.minor(a.kubernetes), semver.minor(b.kubernetes)];
    if (semver.major(a.kubernetes) === semver.major(b.kubernetes) && Math.abs(left - right) <= 1) return [];
    const expected = `a Kubernetes release at most one minor version from ${a.kubernetes} in slot a`;
    return [
      new Problem(
        ['releases', 'b', 'kubernetes'],
        expected,
        b.kubernetes,
        `Kubernetes ${a.kubernetes} (slot a) and ${b.kubernetes} (slot b) cannot run together during a rollout. ` +
          'Upgrade by one minor version at a time.',
      ),
    ];
  }),
];

function filled({ releases }: Pick<StackConfig, 'releases'>): ['a' | 'b', { talos: string; kubernetes: string }][] {
  return (['a', 'b'] as const).flatMap((slot) => {
    const release = releases[slot];
    return release ? [[slot, release]] : [];
  });
}
