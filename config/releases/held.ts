import semver from 'semver';
import type { StackConfig } from '../schema';

/** The nodes whose own `release` keeps them on an older Talos or Kubernetes than the active slot has. */
export function heldNodes({ nodes, releases }: Pick<StackConfig, 'nodes' | 'releases'>): string[] {
  const active = releases[releases.active];
  return Object.keys(nodes).filter((name) => {
    const own = releases[nodes[name]?.release ?? releases.active];
    return own && active && (semver.lt(own.talos, active.talos) || semver.lt(own.kubernetes, active.kubernetes));
  });
}
