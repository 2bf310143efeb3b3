import type { Kubernetes } from '@prox-ops/operations/clients/kubernetes';
import { LinstorClient, linstorTransport } from '@prox-ops/operations/systems/linstor/client/index';
import { placeCounts, sameName } from '@prox-ops/operations/systems/linstor/commands';
import type { LiveLinstor } from './compose';
import type { Findings } from './findings';
import { messageOf } from '../../run/exit';

/** Label of the controller's pod, set by the Piraeus operator and its charts. */
export const CONTROLLER = 'app.kubernetes.io/component=linstor-controller';
const DISKLESS = 'DISKLESS';
/** Every controller has it, with two replicas. Storage classes have their own groups. */
const DEFAULT_GROUP = 'DfltRscGrp';
const CLIENT_SECRET = 'linstor-client-tls';

/**
 * Finds the LINSTOR controller in the cluster and reads its pools. Undefined if there is none.
 * @param url URL of the controller, if it should not be reached through the API server.
 */
export async function readLinstor(
  kubernetes: Kubernetes,
  url: string | undefined,
  findings: Findings,
): Promise<LiveLinstor | undefined> {
  const pods = (await kubernetes.list('/api/v1/pods', { labelSelector: CONTROLLER })) ?? [];
  const namespace = pods[0]?.metadata.namespace;
  if (namespace === undefined && url === undefined) return undefined;
  const where = namespace ?? 'piraeus-datastore';
  // The client secret of the Piraeus operator. It exists if the controller has TLS (`apiTLS`).
  const tls = await kubernetes.get(`/api/v1/namespaces/${where}/secrets/${CLIENT_SECRET}`);
  const access = { namespace: where, ...(url !== undefined && { url }), ...(tls && { clientSecret: CLIENT_SECRET }) };
  try {
    const client = new LinstorClient(linstorTransport(kubernetes, { ...access, selector: CONTROLLER }));
    const diskful = (await client.pools()).filter(({ provider_kind }) => provider_kind !== DISKLESS);
    const pools = diskful.map((pool) => pool.storage_pool_name);
    const nodes = diskful.map((pool) => pool.node_name.toLowerCase());
    return { ...access, pools, nodes, placeCount: await readPlaceCount(client, new Set(nodes).size) };
  } catch (error) {
    findings.problem(`The LINSTOR controller in the namespace ${where} does not answer: ${messageOf(error)}`);
    return undefined;
  }
}

/** The most replicas that a volume has. Without a volume, the most that a storage class asks for and can get. */
export async function readPlaceCount(
  client: Pick<LinstorClient, 'resources' | 'groups'>,
  satellites: number,
): Promise<number> {
  const counts = Object.values(placeCounts(await client.resources()));
  if (counts.length > 0) return Math.max(...counts);
  const groups = (await client.groups()).filter(({ name }) => !sameName(name, DEFAULT_GROUP));
  return Math.max(1, ...groups.map(({ select_filter: filter }) => Math.min(filter?.place_count ?? 1, satellites)));
}
