import semver from 'semver';
import { hasDocumentForm, hasHostnameDocument } from '../releases/contract';
import { Problem } from '../problem';
import type { Release, Slot, StackConfig } from '../schema';
import { isSupportedKubernetes, OLDEST_TALOS } from '../releases/versions';
import { rule, nodeRule, type StackFileRule } from './rule';

/** Talos and Kubernetes releases. */
export const RELEASE_RULES: StackFileRule[] = [
  rule(['releases'], function* ({ releases }) {
    const { active } = releases;
    if (!releases[active])
      yield new Problem(
        ['releases', 'active'],
        'a slot with a release',
        `${active}, which is empty`,
        `The active slot ${active} has no release. Add releases.${active}, or make the other slot active.`,
      );
  }),

  nodeRule(['releases'], function* (name, { release }, config) {
    if (release !== undefined && !config.releases[release])
      yield new Problem(
        ['nodes', name, 'release'],
        'a slot with a release',
        `${release}, which is empty`,
        `${name} is held on the slot ${release}, which has no release. Add releases.${release}, or remove this key.`,
      );
  }),

  rule(['releases'], function* (config) {
    const expected = `Talos ${OLDEST_TALOS} or newer, which has installer images for Proxmox`;
    for (const [slot, { talos, kubernetes }] of filled(config)) {
      const verdict = isSupportedKubernetes(talos, kubernetes);
      if (semver.lt(talos, OLDEST_TALOS)) yield new Problem(['releases', slot, 'talos'], expected, talos);
      else if (!verdict.ok) yield new Problem(['releases', slot, verdict.wrong], verdict.expected, verdict.found);
    }
  }),

  rule(['talos', 'releases'], function* ({ talos: { contract }, releases }) {
    if (contract === undefined || !hasHostnameDocument(contract)) return;
    const oldest = hasDocumentForm(contract) ? contract : 'v1.12';
    for (const [slot, { talos }] of filled({ releases }))
      if (semver.lt(talos, `${oldest}.0-alpha.0`))
        yield new Problem(
          ['releases', slot, 'talos'],
          `Talos ${oldest} or newer, because talos.contract is ${contract}`,
          talos,
          `Talos ${talos} cannot read the machine configuration, because talos.contract is ${contract}. ` +
            `Use Talos ${oldest} or newer.`,
        );
  }),

  // Both releases run while control planes are replaced, and API servers may be only one minor version apart.
  rule(['releases'], function* ({ releases: { a, b } }) {
    if (!a || !b) return;
    const minors = Math.abs(semver.minor(a.kubernetes) - semver.minor(b.kubernetes));
    if (semver.major(a.kubernetes) !== semver.major(b.kubernetes) || minors > 1)
      yield new Problem(
        ['releases', 'b', 'kubernetes'],
        `a Kubernetes release at most one minor version from ${a.kubernetes} in slot a`,
        b.kubernetes,
        `Kubernetes ${a.kubernetes} (slot a) and ${b.kubernetes} (slot b) cannot run together during a rollout. ` +
          'Upgrade by one minor version at a time.',
      );
  }),
];

function filled({ releases }: Pick<StackConfig, 'releases'>): [Slot, Release][] {
  return (['a', 'b'] as const).flatMap((slot) => {
    const release = releases[slot];
    return release ? [[slot, release]] : [];
  });
}
