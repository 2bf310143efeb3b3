import { runContext } from '@prox-ops/operations/runtime/contract/runContext';
import * as pulumi from '@pulumi/pulumi';
import { resourceHook } from './mocks';

/** Refuses to create a VM that has no template, already in the preview. The plan of a rollout decides that itself. */
export function diskGuard(node: string, refusal: string): pulumi.ResourceHook {
  const refuse = (): void => {
    const { planOnly, acceptUsedIds } = runContext();
    // `adopt` previews each VM before it imports it.
    if (!pulumi.runtime.isDryRun() || (planOnly !== true && acceptUsedIds !== true)) throw new Error(refusal);
  };
  return resourceHook(`${node}-has-disk-image`, refuse, { onDryRun: true });
}
