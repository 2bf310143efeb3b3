import { type ContainerStatus, holds, type Node, type Pod } from '../clients/kubernetesObjects.js';
import { isLiving } from '../clients/podLife.js';
import type { CheckContext } from '../cluster/check.js';
import { pressuresOn } from '../cluster/nodes.js';
import { messageOf } from '../runtime/errors.js';
import { OVER } from '../runtime/time/waiting.js';
import { isStatic } from '../workloads/objects.js';
import { containersOf } from '../workloads/podState.js';
import { podProblems } from './pods.js';

/** The end of the log of a Talos service, or of a container as NAMESPACE/POD:CONTAINER. */
export interface LogEnd {
  source: string;
  lines: string[];
  /** Why it could not be read. */
  trouble?: string;
  /** Shows the log of an application. Such a log may contain passwords, so it is never read. */
  command?: string;
}

interface Limits {
  lines: number;
  /** Milliseconds to find the failing logs, and again to read them. */
  timeout: number;
}

const TALOS_POD = /^kube-(apiserver|controller-manager|scheduler)-/;

/** The log of Talos' own controllers. Only its failures are of interest. */
const CONTROLLERS = 'controller-runtime';
const CONTROLLER_FAILS = /controller failed.*"controller": ?"([\w.]+)"/;
/** In every boot, a controller or two fail once while they wait for something. */
const FAILS_FOR_GOOD = 3;

/** The forms of klog, zap, logfmt and Go's runtime. */
const ERROR = /^[EF]\d{4} |\b(error|fatal|panic|failed)\b/i;
/** What every client logs while the real cause keeps its server down. */
const SYMPTOM = /connection refused|no route to host|i\/o timeout|deadline exceeded|context canceled/;

/**
 * What fails on one node: the last lines of Talos' services and static pods, which need no working kubelet, and the names of
 * all other containers.
 */
export async function failingLogs(
  ctx: CheckContext,
  name: string,
  address: string,
  { lines: most, timeout }: Limits = { lines: 10, timeout: 60_000 },
): Promise<LogEnd[]> {
  const inTime = async <T>(answer: Promise<T>, otherwise: T): Promise<T> => {
    const timer = new AbortController();
    const late = ctx.clock.delay(timeout, timer.signal).then(
      () => otherwise,
      () => otherwise,
    );
    return Promise.race([answer, late]).finally(() => timer.abort(OVER));
  };
  const allServices = ctx.access.controlPlanes.includes(address) ? ['kubelet', 'etcd', apiServerOf(name)] : ['kubelet'];
  const [ofTalos, failing] = await Promise.all([
    inTime(services(ctx, name, address), allServices),
    inTime(failingContainers(ctx, name), []),
  ]);
  const read = async (source: string): Promise<LogEnd> => {
    try {
      const all = (await ctx.session.talos.logs(address, source)).filter((line) => line.trim() !== '');
      return { source, lines: (source === CONTROLLERS ? lastingFailures(all) : all).slice(-most) };
    } catch (error) {
      return { source, lines: [], trouble: messageOf(error) };
    }
  };
  const trouble = `Talos did not answer within ${timeout / 1000} s`;
  const staticPods = failing.filter(({ command }) => command === undefined).map(({ source }) => source);
  const sources = [CONTROLLERS, ...new Set([...ofTalos, ...staticPods])];
  const logs = await Promise.all(sources.map((source) => inTime(read(source), { source, lines: [], trouble })));
  return [
    ...logs.filter(({ source, lines }) => source !== CONTROLLERS || lines.length > 0),
    ...failing.filter(({ command }) => command !== undefined),
  ];
}

/** The line that most likely names the cause. */
export function lastError({ lines }: LogEnd): string | undefined {
  const errors = lines.filter((line) => ERROR.test(line));
  return errors.findLast((line) => !SYMPTOM.test(line)) ?? errors.at(-1);
}

/** The last failure of each controller that has failed again and again, the latest last. */
function lastingFailures(lines: string[]): string[] {
  const controllers = lines.map((line) => CONTROLLER_FAILS.exec(line)?.[1]);
  return lines.filter((_, index) => {
    const controller = controllers[index];
    if (controller === undefined || controllers.lastIndexOf(controller) !== index) return false;
    return controllers.filter((other) => other === controller).length >= FAILS_FOR_GOOD;
  });
}

function apiServerOf(name: string): string {
  return `kube-system/kube-apiserver-${name}:kube-apiserver`;
}

async function services({ session, access }: CheckContext, name: string, address: string): Promise<string[]> {
  const node = await session.kubernetes.get<Node>(`/api/v1/nodes/${name}`).catch(() => undefined);
  const kubelet = node && holds(node, 'Ready') && pressuresOn(node).length === 0 ? [] : ['kubelet'];
  if (!access.controlPlanes.includes(address)) return kubelet;
  const etcd = await session.talos.etcdStatus(address).catch(() => undefined);
  if (etcd?.errors !== '' || etcd.learner) return [...kubelet, 'etcd'];
  const isServing = (await session.apiServers.notReady(address)) === undefined;
  return isServing ? kubelet : [...kubelet, apiServerOf(name)];
}

/** A container that has never started has no log. */
async function failingContainers({ session, clock }: CheckContext, name: string): Promise<LogEnd[]> {
  const query = { fieldSelector: `spec.nodeName=${name}` };
  const pods = (await session.kubernetes.list<Pod>('/api/v1/pods', query).catch(() => undefined)) ?? [];
  const isFailing = (pod: Pod): boolean => isLiving(pod) && podProblems(pod, clock.now()).length > 0;
  return pods.filter(isFailing).flatMap((pod) =>
    containersOf(pod)
      .filter(({ ready, state, lastState }) => !ready && (state?.waiting === undefined || lastState?.terminated))
      .map((container) => unreadLog(pod, container)),
  );
}

/** A static pod that a patch has added is an application, too. */
function unreadLog(pod: Pod, container: ContainerStatus): LogEnd {
  const { namespace, name } = pod.metadata;
  const log = { source: `${namespace}/${name}:${container.name}`, lines: [] };
  if (isStatic(pod) && namespace === 'kube-system' && TALOS_POD.test(name)) return log;
  const previous = container.lastState?.terminated ? ' --previous' : '';
  return { ...log, command: `kubectl logs -n ${namespace} ${name} -c ${container.name}${previous}` };
}
