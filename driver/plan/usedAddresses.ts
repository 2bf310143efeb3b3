import type { NodeChange } from '@prox-ops/operations/preflight/request';
import { type Finding, findingsAbout } from '@prox-ops/operations/runtime/finding';
import { TALOS_PORT } from '@prox-ops/operations/clients/talos';
import { acceptsConnection } from '@prox-ops/operations/clients/tcp';
import { proxOps } from '@prox-ops/operations/runtime/remedy';

const { blocker } = findingsAbout('node');

/** Ports on which other devices often answer, and nodes of another cluster (the last two). A new machine does not. */
const PORTS = [22, 80, 443, 445, 6443, TALOS_PORT];
/** No device answers here. If one seems to, a VPN or proxy answers for every address. */
const UNUSED_PORT = 9;

type Accepts = (address: string, port: number) => Promise<boolean>;

/**
 * Nodes that get the address of another device, or of a node that has not given it up yet. Both would lose their connections,
 * and the other node could get the configuration of this one. And the VIP of a cluster without machines:
 * if its stack file is a copy, the cluster of the original would lose the address of its API.
 */
export async function usedAddresses(
  changes: Pick<NodeChange, 'name' | 'action' | 'address' | 'vmName' | 'vmAddress' | 'metal'>[],
  { cluster, nodes }: { cluster: { vip?: string | undefined }; nodes: object },
  accepts: Accepts = acceptsConnection,
): Promise<Finding[]> {
  // The VM of an interrupted first join may answer itself. A machine without a VM must answer, and is known by its UUID.
  const added = changes.filter(({ action, vmName, metal }) => action === 'add' && vmName === undefined && !metal);
  const moved = changes.filter(({ address, vmAddress = address }) => vmAddress !== address);
  const isFirstBuild = Object.keys(nodes).every((node) => added.some(({ name }) => name === node));
  const owners = isFirstBuild ? [...added, { name: 'cluster.vip', address: cluster.vip }] : [...added, ...moved];
  const found = owners.map(async ({ name, address }): Promise<Finding[]> => {
    // On loopback, this computer answers.
    if (address === undefined || address.startsWith('127.') || address === '::1') return [];
    const [all, ...answers] = await Promise.all([UNUSED_PORT, ...PORTS].map((port) => accepts(address, port)));
    const port = PORTS[answers.indexOf(true)];
    if (all === true || port === undefined) return [];
    return [
      blocker('address-in-use', {
        node: name,
        object: `address ${address}`,
        message: `${name} cannot get the address ${address}, because another device answers there on port ${port}.`,
        advice: `Set another address for ${name} in the stack file, or give that device another one. If it is a node that leaves or gets another address, change that node first: ${proxOps('roll --nodes NAME')}`,
      }),
    ];
  });
  return (await Promise.all(found)).flat();
}
