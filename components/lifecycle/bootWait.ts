import { awaitBoot } from '@prox-ops/operations/node/awaitBoot';
import * as pulumi from '@pulumi/pulumi';

/** The part of `nodeReadyTimeout` that the hook waits. The provider's own timeout starts afterwards. */
const SHARE = 0.1;

/**
 * A hook that delays the first machine configuration until the machine has booted. The provider would find that out up to
 * 10 s late, because it doubles the pause after each attempt.
 */
export function bootWait(nodeReadyTimeout: number): pulumi.ResourceHook {
  return new pulumi.ResourceHook('machine-has-booted', ({ newInputs }: pulumi.ResourceHookArgs) =>
    awaitBoot(String(newInputs?.['node']), nodeReadyTimeout * SHARE),
  );
}
