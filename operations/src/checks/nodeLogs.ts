import { holds, type Node, type Pod } from '../clients/kubernetesObjects.js';
import { isLiving } from '../clients/podLife.js';
import type { CheckContext } from '../cluster/check.js';
import { pressuresOn } from '../cluster/nodes.js';
import { messageOf } from '../runtime/errors.js';
import { containersOf } from '../workloads/podState.js';
import { podProblems } from './pods.js';

/** The end of the log of a Talos service, or of a container as NAMESPACE/POD:CONTAINER. */
export interface LogEnd {
  source: string;
  lines: string[];
  /** Why it could not be read. */
  trouble?: string;
}

const LINES = 10;
/** Each one starts a talosctl process. */
const MOST_LOGS = 8;

/** The last lines of what fails on one node. They come from Talos, so they need no working kubelet. */
export async function failingLogs(ctx: CheckContext, name: string, address: string): Promise<LogEnd[]> {
  const sources = new Set([...(await services(ctx, name, address)), ...(await containers(ctx, name))]);
  const read = async (source: string): Promise<LogEnd> => {
    try {
      const lines = await ctx.session.talos.logs(address, source);
      return { source, lines: lines.filter((line) => line.trim() !== '').slice(-LINES) };
    } catch (error) {
      return { source, lines: [], trouble: messageOf(error) };
    }
  };
  return Promise.all([...sources].slice(0, MOST_LOGS).map(read));
}

async function services({ session, access }: CheckContext, name: string, address: string): Promise<string[]> {
  const node = await session.kubernetes.get<Node>(`/api/v1/nodes/${name}`).catch(() => undefined);
  const kubelet = node && holds(node, 'Ready') && pressuresOn(node).length === 0 ? [] : ['kubelet'];
  if (!access.controlPlanes.includes(address)) return kubelet;
  const etcd = await session.talos.etcdStatus(address).catch(() => undefined);
  if (etcd?.errors !== '') return [...kubelet, 'etcd'];
  const isServing = (await session.apiServers.notReady(address)) === undefined;
  return isServing ? kubelet : [...kubelet, `kube-system/kube-apiserver-${name}:kube-apiserver`];
}

/** A container that has never started has no log. */
async function containers({ session, clock }: CheckContext, name: string): Promise<string[]> {
  const query = { fieldSelector: `spec.nodeName=${name}` };
  const pods = (await session.kubernetes.list<Pod>('/api/v1/pods', query).catch(() => undefined)) ?? [];
  const isFailing = (pod: Pod): boolean => isLiving(pod) && podProblems(pod, clock.now()).length > 0;
  return pods.filter(isFailing).flatMap((pod) =>
    containersOf(pod)
      .filter(({ ready, state, lastState }) => !ready && (state?.waiting === undefined || lastState?.terminated))
      .map((container) => `${pod.metadata.namespace}/${pod.metadata.name}:${container.name}`),
  );
}
