import type { Pod } from '../../clients/kubernetesObjects.js';
import { podController } from '../../workloads/objects.js';
import { isStoragePod } from '../parts.js';

/** Where the usual images of databases keep their files, and where applications keep uploads. */
const DATA_PATH =
  /^\/(var\/lib\/(postgresql(\/\d+)?(\/data|\/docker)?|mysql|mongodb|clickhouse|cassandra|influxdb2?|kafka\/data)|bitnami\/(postgresql|mysql|mariadb|mongodb)|data\/db|var\/etcd|usr\/share\/(elastic|open)search\/data|(.+\/)?uploads)\/?$/;

/** Charts put the name of the application first: the last word of `logs-db` says what it is. */
const DATA_NAME = /((?<!meta)data(-?dir)?|\b(db|database|storage|wal))(-volume)?$/;

const TEMPORARY = 'tmp|temp|scratch|caches?|run|shm|sockets?|logs?|certs?|tls|bin|plugins?|conf';
const TEMPORARY_NAME = new RegExp(`\\b(${TEMPORARY})(-dir|-volume)?$|^(tmp|temp|scratch|cache)-`);
const TEMPORARY_PATH = new RegExp(`^/(dev|run|tmp|var/(cache|log|run|tmp))(/|$)|/\\.?(${TEMPORARY})/?$`);
const TEMPORARY_OR_SETTINGS = new RegExp(`${TEMPORARY_PATH.source}|^/etc/`);

/** Volumes that admission webhooks add to the pods of any application. */
const INJECTED = /^(istio|linkerd|datadog|opentelemetry-auto-instrumentation)(-|$)/;

/** By their chart's name: they keep only caches, buffers of logs and metrics, or the silences of alerts. */
const WITHOUT_DATA =
  /^(argocd-(application-controller|redis-ha)|alertmanager|prometheus-agent|alloy|vector|(fluent-bit|fluentd)(-aggregator)?)$/;

/** Their pods are interchangeable, or there is one on each node. */
const STATELESS = ['ReplicaSet', 'ReplicationController', 'CloneSet', 'DaemonSet', 'Node'];

/**
 * The names of the pod's emptyDir volumes that hold data. Kubernetes does not know, and most hold none. A pod with an identity
 * and without a claim has no other place for its data, so there every volume counts that is not visibly temporary.
 */
export function emptyDirsWithData(pod: Pod): string[] {
  if (podController(pod)?.kind === 'Job' || isStoragePod(pod)) return [];
  const { volumes = [], containers = [] } = pod.spec ?? {};
  const mounts = containers.flatMap(({ volumeMounts = [] }) => volumeMounts);
  const pathsOf = (volume: string): string[] =>
    mounts.filter(({ name }) => name === volume).map(({ mountPath }) => mountPath);
  const hasClaim = volumes.some(({ persistentVolumeClaim }) => persistentVolumeClaim);
  const lasting = volumes
    .filter((one) => one.persistentVolumeClaim ?? one.hostPath ?? one.nfs)
    .flatMap(({ name }) => pathsOf(name));
  // An emptyDir around a lasting volume only makes the parent directory writable.
  const isDataPath = (path: string): boolean =>
    DATA_PATH.test(path) && !TEMPORARY_PATH.test(path) && !lasting.some((inner) => inner.startsWith(path));
  return volumes
    .filter(({ name, emptyDir }) => {
      if (!emptyDir || INJECTED.test(name)) return false;
      const paths = pathsOf(name);
      if (paths.some(isDataPath)) return true;
      if (!hasIdentity(pod) || isKnownWithoutData(pod) || TEMPORARY_NAME.test(name)) return false;
      const isOnlyAt = (pattern: RegExp): boolean => paths.length > 0 && paths.every((path) => pattern.test(path));
      if (isOnlyAt(TEMPORARY_PATH)) return false;
      return DATA_NAME.test(name) || (!hasClaim && emptyDir.medium !== 'Memory' && !isOnlyAt(TEMPORARY_OR_SETTINGS));
    })
    .map(({ name }) => name);
}

/** A pod of a StatefulSet, or one that an operator keeps running, like a broker of Strimzi. Pods of pipelines run only once. */
function hasIdentity(pod: Pod): boolean {
  const kind = podController(pod)?.kind;
  return kind !== undefined && !STATELESS.includes(kind) && (pod.spec?.restartPolicy ?? 'Always') === 'Always';
}

function isKnownWithoutData({ metadata: { namespace, labels = {} } }: Pod): boolean {
  // Argo CD's chart installs the chart redis-ha, which has only these labels.
  const isRedisOfArgo = labels['app'] === 'redis-ha' && /argo-?cd|\bargo\b/.test(`${namespace} ${labels['release']}`);
  return isRedisOfArgo || WITHOUT_DATA.test(labels['app.kubernetes.io/name'] ?? '');
}
