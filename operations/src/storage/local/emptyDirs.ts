import type { Pod } from '../../clients/kubernetesObjects.js';
import { podController, staysOnNode, withoutEndSlash } from '../../workloads/objects.js';
import { isStorageDirectory } from '../parts.js';
import { isKnownUse, isSidecar, program } from './programs.js';

/** Where the usual images of databases and applications keep their files. */
const DATA_PATH =
  /^\/(var\/lib\/(postgresql(\/\d+)?(\/data|\/docker)?|mysql|mongodb|clickhouse|cassandra|influxdb2?|kafka\/data|grafana)|bitnami\/(postgresql|mysql|mariadb|mongodb)|data\/db|etc\/pihole|var\/etcd|var\/www\/html\/data|usr\/share\/(elastic|open)search\/data|(.+\/)?uploads)$/;

/** Charts put the name of the application first: the last word of `logs-db` says what it is. */
const DATA_NAME = /((?<!meta)data(-?dir)?|\b(db|database|storage|wal))(-volume)?$/;

const TEMPORARY =
  'tmp(dir)?|temp(dir)?|scratch|caches?|run|d?shm|sock|sockets?|pids?|logs?|certs?|tls|bin|plugins?|conf|transcodes?';
const TEMPORARY_NAME = new RegExp(`\\b(${TEMPORARY})(-dir|-volume)?$|^(tmp|temp|scratch|cache)-`);
const TEMPORARY_PATH = new RegExp(`^/(dev|run|tmp|var/(cache|log|run|tmp))(/|$)|/\\.?(${TEMPORARY})$`);

/** Settings, and parts of an image that its program wants to write to. Bitnami's images keep their data in /bitnami. */
const SETTINGS_PATH = /^\/(etc|opt\/bitnami|usr\/(local\/)?(etc|lib))\/|^\/docker-entrypoint|\/\.sigstore$/;

/** The name of a volume that an init container fills again for each pod. */
const PREPARED_NAME =
  /\b(assets|config|extensions|init|libs?|modules|passwd|providers|scripts|shared|static|themes?|tools)(-dir|-volume)?$/;

/** Volumes that admission webhooks add to the pods of any application. */
const INJECTED = /^(istio|linkerd|datadog|opentelemetry-auto-instrumentation|vault-secrets)(-|$)/;

/** These keep only caches, generated files, buffers of logs and metrics, or the silences of alerts there. */
const WITHOUT_DATA = [
  // Deployment
  program('source-controller|source-watcher|image-reflector-controller', 'data'),
  program(
    'argocd(-(application(set)?-controller|(commit-|repo-|dex-)?server))?',
    'home/argocd|app/config|helm-working-dir|shared',
  ),
  program('argo-?cd-redis-ha(-server|-haproxy)?', 'data'),
  program('argo-rollouts', 'home/argo-rollouts'),
  // Networks
  program('traefik', 'data'),
  program('kong', 'kong_prefix'),
  program('metallb(-speaker)?|frr(-k8s)?', 'var/lib/frr'),
  program('envoy-gateway', 'var/lib/eg'),
  // Logs, metrics and alerts
  program('(vm)?alertmanager', 'alertmanager|data'),
  program('prometheus-agent', 'prometheus'),
  program('pushgateway', 'data'),
  program('vmagent|victoria-metrics-agent', 'tmpData'),
  program('alloy|grafana-agent', 'var/lib/(alloy|agent)'),
  program('vector', 'vector-data-dir|var/lib/vector'),
  program('(fluent-bit|fluentd)(-aggregator)?', 'fluent-bit|fluentd|var/(lib/)?(fluent-bit|fluentd)'),
  program('loki-(read|querier|query-frontend|query-scheduler|distributor)', 'var/loki'),
  program('datadog|cluster-agent|clusterchecks(-agent)?', 'opt/datadog-agent'),
  program('grafana', 'var/lib/grafana-search'),
  // VMs
  program('virt-(api|controller|handler|operator)', 'profile-data'),
];

/**
 * The names of the pod's emptyDir volumes that may hold data. Kubernetes does not know, and most hold none. A pod without a
 * lasting volume has no other place for its data, so there every volume counts that is not visibly temporary.
 */
export function emptyDirsWithData(pod: Pod): string[] {
  const { volumes = [], restartPolicy = 'Always' } = pod.spec ?? {};
  if (podController(pod)?.kind === 'Job') return [];
  const lasting = volumes
    .filter((one) => one.persistentVolumeClaim ?? one.hostPath ?? one.nfs)
    .flatMap(({ name }) => writtenPaths(pod, name));
  // An emptyDir around a lasting volume only makes the parent directory writable.
  const isDataPath = (path: string): boolean =>
    DATA_PATH.test(path) && !TEMPORARY_PATH.test(path) && !lasting.some((inner) => inner.startsWith(path));
  return volumes
    .filter(({ name, emptyDir }) => {
      if (!emptyDir || INJECTED.test(name)) return false;
      const paths = writtenPaths(pod, name);
      if (paths.some(isDataPath)) return true;
      // The pod of a pipeline runs only once, and then loses its files anyway.
      if (restartPolicy !== 'Always' || TEMPORARY_NAME.test(name)) return false;
      const unknown = paths.filter((path) => !isDispensable(pod, name, path));
      if (unknown.length > 0 && DATA_NAME.test(name)) return true;
      return emptyDir.medium !== 'Memory' && unknown.some((path) => mayHoldData(pod, name, path));
    })
    .map(({ name }) => name);
}

/** What only an init container writes is written again for the next pod. */
function writtenPaths({ spec }: Pod, volume: string): string[] {
  return [...(spec?.containers ?? []), ...(spec?.initContainers ?? []).filter(isSidecar)]
    .flatMap(({ volumeMounts = [] }) => volumeMounts)
    .filter(({ name, readOnly }) => name === volume && readOnly !== true)
    .map(({ mountPath }) => withoutEndSlash(mountPath));
}

function isDispensable(pod: Pod, volume: string, path: string): boolean {
  const { namespace, labels = {} } = pod.metadata;
  // Argo CD's chart installs the chart redis-ha, which has only these labels.
  const isRedisOfArgo =
    /^redis-ha(-haproxy)?$/.test(labels['app'] ?? '') && /argo-?cd|\bargo\b/.test(`${namespace} ${labels['release']}`);
  return (
    TEMPORARY_PATH.test(path) ||
    (isRedisOfArgo && path === '/data') ||
    isStorageDirectory(pod, path) ||
    isKnownUse(WITHOUT_DATA, pod, volume, path)
  );
}

/** For a volume whose name does not say what it holds. */
function mayHoldData(pod: Pod, volume: string, path: string): boolean {
  const { volumes = [], initContainers = [] } = pod.spec ?? {};
  const isPrepared = initContainers.some(
    (one) => !isSidecar(one) && one.volumeMounts?.some(({ name }) => name === volume),
  );
  // An agent of the node keeps its state on the node.
  const hasOtherPlace = volumes.some((one) => one.persistentVolumeClaim ?? (staysOnNode(pod) && one.hostPath));
  // Many applications for the home keep their database in /config, and only their media on a claim.
  if (path === '/config' || path === '/data') return !(hasOtherPlace && isPrepared);
  if (hasOtherPlace || SETTINGS_PATH.test(path)) return false;
  return !(isPrepared && PREPARED_NAME.test(volume));
}
