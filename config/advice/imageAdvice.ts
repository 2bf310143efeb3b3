import { Problem } from '../problem';
import type { StackConfig } from '../schema';

/** A node does not pull a tag again that it has already. */
export function installersWithoutDigest({ releases }: StackConfig): Problem[] {
  const { active } = releases;
  return Object.entries(releases[active]?.images ?? {})
    .filter(([, { installer }]) => !installer.includes('@'))
    .map(([variant, { installer }]) => {
      const text = `A new build with the tag of ${installer} changes no node, and a rollback may not find the old one. Add its digest: @sha256:...`;
      return new Problem(['releases', active, 'images', variant, 'installer'], 'a digest', installer, text);
    });
}
