import { basename, join } from 'node:path';
import { onError } from '@prox-ops/operations/runtime/errors';
import { named } from '@prox-ops/operations/runtime/words';
import { onlyVms } from '../../config/nodes/metal';
import { Problem } from '../../config/problem';
import type { StackConfig } from '../../config/schema';
import { CommandError } from '../run/exit';
import { checkStackFile } from './stackFile';
import { stackFilesIn } from './stackText';

/**
 * Warns of what another stack file in the folder claims, too, as after a copy. It is no error, because that stack may never be
 * built, or be on a separate network.
 */
export async function sharedWithOtherStacks(
  config: StackConfig,
  { directory, stackFile }: Record<'directory' | 'stackFile', string>,
): Promise<Problem[]> {
  const problems: Problem[] = [];
  for (const file of stackFilesIn(directory).filter((name) => name !== basename(stackFile))) {
    const checked = await checkStackFile(join(directory, file)).catch(onError([CommandError], () => undefined));
    if (checked?.config?.proxmox.endpoint !== config.proxmox.endpoint) continue;
    const taken = claimsOf(checked.config);
    const shared = claimsOf(config).filter((claim) => taken.includes(claim));
    if (shared.length === 0) continue;
    const found = `${file} also has ${named(shared)}`;
    const sentence = `${found}. To run both clusters, give the one that is not built yet its own name, addresses, VM ids and proxmox.templateIds.`;
    problems.push(new Problem(['cluster'], 'its own name, addresses and VM ids', found, sentence));
  }
  return problems;
}

function claimsOf(config: StackConfig): string[] {
  const { cluster, nodes, proxmox } = config;
  const addresses = [cluster.vip ?? [], ...Object.values(nodes).map(({ address }) => address)].flat();
  const vmIds = Object.values(onlyVms(config).nodes).map(({ vmId }) => vmId);
  const templateIds = vmIds.length > 0 ? Object.values(proxmox.templateIds) : [];
  return [
    `the name ${cluster.name}`,
    ...addresses.map((address) => `the address ${address}`),
    ...[...vmIds, ...templateIds].map((id) => `the VM id ${id}`),
  ];
}
