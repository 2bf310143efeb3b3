import { mapValues } from 'es-toolkit/object/mapValues';
import { IDENTITY_VARIABLE } from '@prox-ops/operations/clients/identity';
import type { Kubernetes } from '@prox-ops/operations/clients/kubernetes';
import type { Stack } from '@pulumi/pulumi/automation';
import { firstNicAddresses } from '../../../config/nodes/nodeAddresses';
import { connectKubernetes } from '../../engine/access/access';
import { decryptedConfig } from '../../engine/access/stackSecrets';
import type { RunSession } from '../../run/session';
import { stackConfig } from '../../stack/stackFile';
import { Alertmanager } from './alertmanager';
import { NodeSilences } from './nodeSilences';
import { serviceTransport, urlTransport } from './transport';

/** Undefined without `rollout.silences`. Sends nothing before the first node. */
export async function startSilences(stack: Stack, session: RunSession): Promise<NodeSilences | undefined> {
  // The command itself reports an invalid stack file.
  const config = await stackConfig(stack).catch(() => undefined);
  const settings = config?.rollout.silences;
  if (!config || !settings) return undefined;
  const { url, service = '' } = settings;
  const connect = (): Promise<Kubernetes> => connectKubernetes(stack, config);
  const isInCluster = process.env[IDENTITY_VARIABLE] === 'in-cluster';
  const transport =
    url === undefined ? serviceTransport(connect, { ...settings, service, isInCluster }) : urlTransport(url);
  const login = (await decryptedConfig(stack))['prox-ops:alertmanagerLogin']?.value.trim();
  const addresses = mapValues(config.nodes, (node) => firstNicAddresses(config, node));
  return new NodeSilences(session, new Alertmanager(transport, login), settings, addresses);
}
