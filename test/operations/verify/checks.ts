import { type Check, skipped } from '../../../operations/src/cluster/check';
import type { ExpectedCluster } from '../../../operations/src/verify/expected';
import type { MachineReader } from '../../../operations/src/verify/machines';
import { clusterChecks } from '../../../operations/src/verify/verify';

const ofDriver = (id: string): Check => ({ id, describe: id, how: '', run: async () => skipped('the driver has it') });

/** The checks of `verify`. Those that compare a node with the stack file are skipped. */
export function verifyChecks(expected: ExpectedCluster, talos: MachineReader): Check[] {
  const [versions, images, vlans] = [ofDriver('versions'), ofDriver('images'), ofDriver('vlans')];
  return clusterChecks(expected, talos, { versions, images, vlans });
}
