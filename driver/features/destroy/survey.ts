import type { Session } from '@prox-ops/operations/clients/session';
import { counted } from '@prox-ops/operations/runtime/words';
import { onError } from '@prox-ops/operations/runtime/errors';
import { messageOf, CommandError } from '../../run/exit';
import { answerWithin } from '../../run/answerWithin';
import { connectWithoutRetries, clusterAccess } from '../../engine/access/access';
import type { ReadableStack } from '../../engine/state/directRead';
import { ClusterView } from '@prox-ops/operations/cluster/view';
import type { StackConfig } from '../../../config/schema';

/** Milliseconds to wait for a source. A teardown must not hang because a part of the cluster is already down. */
const ANSWER_TIMEOUT = 20_000;

/** Says which workloads and volumes will be deleted, or why Kubernetes or LINSTOR does not answer. */
export async function surveyLosses(stack: ReadableStack, config: StackConfig): Promise<string[]> {
  // A cluster that was never finished has no kubeconfig and cannot be asked.
  const access = await clusterAccess(stack, config).catch(onError([CommandError], ({ message }) => message));
  if (typeof access === 'string') return [`Kubernetes: skipped: ${access}`];
  const session = (): Promise<Session> => connectWithoutRetries(stack, access);
  const lines = [ask('Kubernetes', async () => podsText(new ClusterView(await session(), access.controlPlanes)))];
  if (access.linstor) lines.push(ask('LINSTOR', async () => volumesText(await session())));
  return Promise.all(lines);
}

async function ask(source: string, look: () => Promise<string>): Promise<string> {
  const found = await answerWithin(look(), ANSWER_TIMEOUT).catch((error: unknown) => `skipped: ${messageOf(error)}`);
  return `${source}: ${found}`;
}

async function podsText(view: ClusterView): Promise<string> {
  const [claims, pods] = await Promise.all([view.claims(), view.pods()]);
  return `${counted(pods.length, 'pod')} and ${counted(claims.length, 'PersistentVolumeClaim')} will be deleted`;
}

async function volumesText({ linstor }: Session): Promise<string> {
  const resources = (await linstor?.resources()) ?? [];
  const names = new Set(resources.map(({ name }) => name));
  return `${counted(names.size, 'volume')} with ${counted(resources.length, 'replica')}, of which only those on data disks are kept`;
}
