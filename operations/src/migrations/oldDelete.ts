import type { LifecycleInputs } from '../runtime/contract/contract.js';
import { type Environment, isOfARun } from '../runtime/contract/runContext.js';
import { proxOps } from '../runtime/findings/remedy.js';

/**
 * `prox-ops roll` corrects such a state entry first. A direct `pulumi up` would delete the VM with the old options.
 * @throws Error, already in the preview.
 */
export function refuseOldDelete(
  { node, deletesOnlyItself }: Pick<LifecycleInputs, 'node' | 'deletesOnlyItself'>,
  env: Environment = process.env,
): void {
  if (deletesOnlyItself === true || isOfARun(env)) return;
  throw new Error(
    `The update stops, because deleting the VM of ${node.name} could destroy other disks. An earlier version of prox-ops ` +
      'created it, so Proxmox would also destroy unreferenced disks with its VM id, even those of another Proxmox cluster ' +
      `on shared storage.\nTo delete only its own disks, run ${proxOps('roll')}`,
  );
}
