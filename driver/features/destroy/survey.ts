import type { Session } from '@prox-ops/operations/clients/session';
import type { ClusterAccess } from '@prox-ops/operations/runtime/contract/contract';
import { counted } from '@prox-ops/operations/runtime/words';
import { messageOf } from '../../run/exit';
import { answerWithin } from '../../run/answerWithin';
import { connectWithoutRetries } from '../../engine/access/access';
import type { ReadableStack } from '../../engine/state/directRead';
import { ClusterView } from '@prox-ops/operations/cluster/view';

/** What a source reports about the cluster, or why it does not answer. */
export interface SourceReport {
  source: string;
  /** If false, `found` is the error. */
  answered: boolean;
  found: string;
}

/** Milliseconds to wait for a source. A teardown must not hang because a part of the cluster is already down. */
const ANSWER_TIMEOUT = 20_000;

/** Reports which workloads and volumes will be deleted, if Kubernetes and LINSTOR still answer. Never throws. */
export async function surveyLosses(stack: ReadableStack, access: ClusterAccess): Promise<SourceReport[]> {
  const session = (): Promise<Session> => connectWithoutRetries(stack, access);
  const reports = [ask('Kubernetes', async () => podsText(new ClusterView(await session(), access.controlPlanes)))];
  if (access.linstor) reports.push(ask('LINSTOR', async () => volumesText(await session())));
  return Promise.all(reports);
}

async function ask(source: string, look: () => Promise<string>): Promise<SourceReport> {
  try {
    return { source, answered: true, found: await answerWithin(look(), ANSWER_TIMEOUT) };
  } catch (error) {
    return { source, answered: false, found: messageOf(error) };
  }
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
