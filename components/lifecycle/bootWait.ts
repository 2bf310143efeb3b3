import { awaitBoot } from '@prox-ops/operations/node/awaitBoot';
import * as pulumi from '@pulumi/pulumi';

/** Of `nodeReadyTimeout`. The provider waits for all of it afterwards. */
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
