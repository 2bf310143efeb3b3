import { type Finding, findingsAbout } from '@prox-ops/operations/runtime/finding';
import { named } from '@prox-ops/operations/runtime/words';
import { whyNoDisk } from '../../config/nodes/images';
import type { StackConfig } from '../../config/schema';
import type { PlannedNode } from './plan';

const { warning } = findingsAbout('version');

/** Warns of replaced nodes whose previous release has no disk image. */
export function previousDiskFindings(
  config: StackConfig,
  nodes: Pick<PlannedNode, 'name' | 'action' | 'from'>[],
): Finding[] {
  return nodes.flatMap(({ name, action, from }): Finding[] => {
    const node = config.nodes[name];
    const slot = (node?.release ?? config.releases.active) === 'a' ? 'b' : 'a';
    const noDisk = node && whyNoDisk(config, { slot, variant: node.variant });
    if (!noDisk || action !== 'replace' || config.releases[slot]?.talos !== from) return [];
    return [
      warning('previous-image-missing', {
        topic: 'template',
        node: name,
        object: `releases.${slot}`,
        message: `If the new VM of ${name} fails, it cannot be rolled back, because ${noDisk.because}.`,
        remedy: 'upgrade it in place with --strategy in-place, or give that slot a disk image',
      }),
    ];
  });
}

/**
 * A replaced node is rolled back from the templates of a release slot. Warns of each running release that no slot has,
 * as after two releases were set without a rollout in between.
 */
export function previousReleaseFindings(
  { releases }: Pick<StackConfig, 'releases'>,
  nodes: Pick<PlannedNode, 'name' | 'action' | 'from'>[],
): Finding[] {
  const inSlots = [releases.a?.talos, releases.b?.talos];
  const replaced = nodes.filter(({ action }) => action === 'replace');
  const lost = new Set(replaced.flatMap(({ from }) => (from === undefined || inSlots.includes(from) ? [] : [from])));
  const namesWith = (talos: string): string[] => replaced.filter(({ from }) => from === talos).map(({ name }) => name);
  return [...lost].map((talos) =>
    warning('previous-release-missing', {
      object: `Talos ${talos}`,
      message: `${named(namesWith(talos))} cannot be rolled back, because no release slot has the previous release, Talos ${talos}.`,
      remedy: `write ${talos} and its Kubernetes version into releases.${releases.active === 'a' ? 'b' : 'a'}`,
    }),
  );
}
