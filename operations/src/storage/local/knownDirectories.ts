/** Matches these directories and everything below them. Each is a regular expression. */
function trees(...directories: string[]): RegExp {
  return new RegExp(`^/(${directories.join('|')})(/|$)`);
}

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
const OF_AGENTS = trees(
  // Networks
  'var/(lib|log)/(antrea|calico|cilium|kube-router|weave)',
  // Storage. The volumes in csi-local-hostpath are checked as PersistentVolumes.
  'var/lib/(csi-local-hostpath|drbd|iscsi|juicefs/(config|volume)|linstor\\.d)',
  // Logs and metrics
  'var/((lib|log)/)?(fluent-?bit|fluentd|fluentd-buffers|flb-storage)',
  'var/lib/(alloy|datadog-agent|netdata-k8s-agent-child|otelcol|promtail|vector|vl-collector)',
  'var/lib/(([^/]+-)?(file|metric)beat-([^/]+-)?data|[^/]+/[^/]+/(file|metric)beat-data)',
  'var/lib/elastic-agent(-managed|-standalone)?',
  // Images and VMs
  'var/lib/(kubevirt|kubevirt-node-labeller|spegel)',
);

/** Whether the directory is known to have nothing but files of the system. */
export function isSystemDirectory(path: string): boolean {
  if (!SHARED.test(path)) return path === '/' || WITHOUT_FILES.test(path);
  return SHARED.exec(path)?.[0] === path || OF_THE_SYSTEM.test(path);
}

/** Whether it is inside a directory of the system, like /var/log/shop. */
export function isBelowSystemDirectory(path: string): boolean {
  return SHARED.test(path);
}

export function isAgentDirectory(path: string): boolean {
  return OF_AGENTS.test(path);
}
