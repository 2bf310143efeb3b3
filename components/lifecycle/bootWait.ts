import { TalosCli } from '@prox-ops/operations/clients/talos';
import { awaitBoot } from '@prox-ops/operations/node/awaitBoot';
import { awaitOwnMachine } from '@prox-ops/operations/node/metal';
import type { NodeTarget } from '@prox-ops/operations/runtime/contract';
import * as pulumi from '@pulumi/pulumi';
import { valueOf } from './settingsGuards';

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

/** The same for a node without a VM. It refuses another machine at that address, whose disk the configuration would erase. */
export function ownMachineWait(
  node: NodeTarget,
  talosconfig: pulumi.Output<string>,
  seconds: number,
): pulumi.ResourceHook {
  return new pulumi.ResourceHook(`${node.name}-is-that-machine`, async () =>
    awaitOwnMachine(node, new TalosCli(await valueOf(talosconfig)), seconds),
  );
}
