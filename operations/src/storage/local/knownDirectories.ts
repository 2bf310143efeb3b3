import type { Pod } from '../../clients/kubernetesObjects.js';
import { staysOnNode, withoutEndSlash, workloadOf } from '../../workloads/objects.js';
import { isKnownUse, program, trees } from './programs.js';

/** On Talos, these are read-only or in memory. */
const WITHOUT_FILES = trees('bin|boot|dev|etc|lib|lib64|proc|run|sbin|sys|system|tmp|usr|var/run');

/** These belong to the system, but they are on its disk, and a pod can keep its own data in a directory below them. */
const SHARED = trees('etc/kubernetes', 'opt/cni', 'var/log', 'var/lib/(cni|containerd|docker|etcd|kubelet)');

/** What the system and its plugins keep in the shared directories. Every new machine recreates it. */
const OF_THE_SYSTEM = trees(
  'etc/kubernetes/(manifests|pki|[^/]*kube[^/]*|node-feature-discovery|secrets-store-csi-providers)',
  'opt/cni/bin',
  'var/lib/cni/(bin|cache|flannel|multus|networks|results)',
  'var/lib/containerd/io\\.containerd\\.[^/]+',
  'var/lib/docker/containers',
  'var/lib/kubelet/(pods|pod-resources|plugins|plugins_registry|(csi-|device-|volume)plugins|pki|seccomp|config\\.yaml)',
  'var/log/(audit|containers|journal|pods)',
);

/** State about one machine, caches, and the read positions and buffers of log collectors. The agent starts well without them. */
const OF_AGENTS = [
  // Networks
  program('antrea(-agent)?', 'var/(lib|log)/antrea'),
  program('calico(-node)?|canal|tigera-operator', 'var/(lib|log)/calico'),
  program('cilium(-agent)?', 'var/(lib|log)/cilium'),
  program('kube-router', 'var/(lib|log)/kube-router'),
  program('weave(-net)?', 'var/(lib|log)/weave'),
  // Storage
  program('iscsid?', 'var/(lib/)?iscsi'),
  program('linstor-satellite(\\..+)?', 'var/lib/(drbd|linstor\\.d)'),
  // Logs
  program('(fluent-?bit|fluentd)(-collector)?', 'var/((lib|log)/)?(fluent-?bit|fluentd|fluentd-buffers|flb-storage)'),
  program('newrelic-logging', 'var/log/fluent-?bit'),
  program('promtail', 'var/lib/promtail'),
  program('vector(-agent)?', 'var/lib/vector'),
  program('victoria-logs-collector|vlagent', 'var/lib/vl-collector'),
  // Metrics and traces
  program('alloy(-logs)?|grafana-agent', 'var/lib/(alloy[^/]*|grafana-agent)'),
  program('datadog(-agent)?', 'opt/datadog-agent|var/(lib|log|tmp)/datadog(-agent)?|var/lib/(apt|cloud|dpkg|rpm)'),
  program('netdata(-child)?', 'var/(lib|cache)/netdata(-k8s(-agent)?-child)?'),
  program('(opentelemetry|otel)-collector(-agent|-contrib|-k8s)?|otelcol', 'var/lib/otelcol'),
  program('(audit|file|metric|packet)beat', 'var/lib/(([^/]+-)?[a-z]+beat-([^/]+-)?data|[^/]+/[^/]+/[a-z]+beat-data)'),
  program('elastic-agent(-standalone)?', 'var/lib/elastic-agent(-managed|-standalone)?'),
  program('telegraf(-ds)?', 'var/lib/telegraf'),
  program('zabbix-agent2?', 'var/lib/zabbix'),
  program('beszel-agent', 'var/lib/beszel-agent'),
  program('node-exporter', 'var/lib/(node[-_]exporter|prometheus/node-exporter)'),
  // Images and VMs
  program('kubevirt|virt-handler', 'var/lib/(kubevirt|kubevirt-node-labeller)'),
  program('spegel', 'var/lib/spegel'),
];

/** A CSI node plugin registers with the kubelet through a socket in this directory. */
const REGISTRY = '/var/lib/kubelet/plugins_registry';
const OWN_SOCKET = /^\/var\/lib\/kubelet\/(?:csi-)?plugins\/([^/]+)/;

/** Words in the directories of the tools that attach and mount volumes. */
const OF_MOUNT_TOOLS = /^(.*csi.*|nvme.*|multipath|lvm|zfs|nfs|.*cache)$/;

/** These words of a driver's name, like csi.example.com, say nothing about a directory. */
const COMMON_WORDS = new Set([
  'com',
  'org',
  'net',
  'io',
  'k8s',
  'var',
  'lib',
  'mnt',
  'node',
  'data',
  'local',
  'storage',
]);

/** No plugin would create these again. */
const PRECIOUS_WORDS = new Set(['backup', 'backups', 'keys']);

/** Whether the directory is known to have nothing but files of the system. */
export function isSystemDirectory(path: string): boolean {
  if (!SHARED.test(path)) return path === '/' || WITHOUT_FILES.test(path);
  return SHARED.exec(path)?.[0] === path || OF_THE_SYSTEM.test(path);
}

/** Whether it is inside a directory of the system, like /var/log/shop. */
export function isBelowSystemDirectory(path: string): boolean {
  return SHARED.test(path);
}

/** @param volume the name under which the pod mounts the directory. */
export function isAgentDirectory(pod: Pod, volume: string, path: string): boolean {
  return isKnownUse(OF_AGENTS, pod, volume, path) || isPluginDirectory(pod, path);
}

/**
 * Whether the pod is a CSI node plugin, and the directory is named after its driver or its tools. Volumes that the driver
 * keeps there are checked as PersistentVolumes.
 */
function isPluginDirectory(pod: Pod, path: string): boolean {
  const mounted = (pod.spec?.volumes ?? []).flatMap(({ hostPath }) => (hostPath ? withoutEndSlash(hostPath.path) : []));
  if (!staysOnNode(pod) || !mounted.includes(REGISTRY)) return false;
  const names = [workloadOf(pod).replace(/.*\//, ''), ...mounted.flatMap((one) => OWN_SOCKET.exec(one)?.[1] ?? [])];
  const words = wordsOf(path);
  const isNamedAfterDriver = !wordsOf(names.join(' ')).difference(COMMON_WORDS).isDisjointFrom(words);
  return (
    words.isDisjointFrom(PRECIOUS_WORDS) &&
    (isNamedAfterDriver || words.values().some((word) => OF_MOUNT_TOOLS.test(word)))
  );
}

function wordsOf(text: string): Set<string> {
  return new Set(text.toLowerCase().match(/[a-z0-9]+/g));
}
