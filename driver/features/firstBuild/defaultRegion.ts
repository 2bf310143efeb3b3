import { REGION, ZONE } from '@prox-ops/operations/clients/topology';
import { freeRegion } from '../../../config/nodes/topology';
import type { StackConfig } from '../../../config/schema';
import { warn } from '../../../tools/print';
import { stackConfig, stackFileOf, writeIfValid } from '../../stack/stackFile';
import type { StackView } from '../../engine/view';

/**
 * Gives a cluster that does not exist yet a `proxmox.region`, so that its storage systems know the hosts. The schema cannot have
 * that default, because it would change the labels of every existing cluster. So the stack file records it.
 */
export async function withDefaultRegion<T>(view: StackView, build: () => Promise<T>): Promise<T> {
  const { stack } = view;
  const isEmpty = async (): Promise<boolean> =>
    !(await view.state()).resources().some(({ type }) => type.startsWith('prox-ops:'));
  // The build reports what is wrong with the file or the state.
  const region = await stackConfig(stack, {}).then(defaultRegion, () => undefined);
  if (region === undefined || !(await isEmpty().catch(() => false))) return build();
  const write = (value: string | undefined): Promise<void> =>
    writeIfValid(stackFileOf(stack), [[['proxmox', 'region'], value]]);
  await write(region);
  try {
    return await build();
  } finally {
    // A refused build may have met a cluster that runs, and whose state is missing here.
    if (await isEmpty().catch(() => false)) await write(undefined);
    else
      warn(`The stack file has got proxmox.region: ${region}, so that each node has its host as its zone. Commit it.`);
  }
}

/** Undefined if there is nothing to spread, or if the owner or a cloud controller sets these labels. */
function defaultRegion(config: StackConfig): string | undefined {
  const { cluster, proxmox, nodes, adopted } = config;
  const text = JSON.stringify(config);
  const hasOwnZones = [REGION, ZONE, 'externalCloudProvider', 'cloud-provider'].some((word) => text.includes(word));
  if (proxmox.region !== undefined || proxmox.hosts.length < 2 || hasOwnZones) return undefined;
  if (Object.keys(adopted.nodes).length > 0) return undefined;
  return freeRegion(cluster.name, [...proxmox.hosts.map(({ name }) => name), ...Object.keys(nodes)]);
}
