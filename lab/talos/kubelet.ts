import type { Boot } from './context.js';

/** The flags of a kubelet on Linux, without most of those of cAdvisor. */
const FLAGS = new Set(
  `
  address allowed-unsafe-sysctls anonymous-auth authentication-token-webhook authentication-token-webhook-cache-ttl
  authorization-mode authorization-webhook-cache-authorized-ttl authorization-webhook-cache-unauthorized-ttl
  bootstrap-kubeconfig cert-dir cgroup-driver cgroup-root cgroups-per-qos client-ca-file cloud-provider cluster-dns
  cluster-domain config config-dir container-log-max-files container-log-max-size container-runtime-endpoint
  contention-profiling cpu-cfs-quota cpu-cfs-quota-period cpu-manager-policy cpu-manager-policy-options
  cpu-manager-reconcile-period enable-controller-attach-detach enable-debugging-handlers enable-server
  enforce-node-allocatable event-burst event-qps eviction-hard eviction-max-pod-grace-period eviction-minimum-reclaim
  eviction-pressure-transition-period eviction-soft eviction-soft-grace-period exit-on-lock-contention
  experimental-allocatable-ignore-eviction experimental-mounter-path fail-cgroupv1 fail-swap-on feature-gates
  file-check-frequency hairpin-mode healthz-bind-address healthz-port hostname-override housekeeping-interval
  http-check-frequency image-credential-provider-bin-dir image-credential-provider-config image-gc-high-threshold
  image-gc-low-threshold image-service-endpoint kernel-memcg-notification kube-api-burst kube-api-content-type
  kube-api-qps kube-reserved kube-reserved-cgroup kubeconfig kubelet-cgroups local-storage-capacity-isolation
  lock-file log-flush-frequency logging-format make-iptables-util-chains manifest-url manifest-url-header
  max-open-files max-pods maximum-dead-containers maximum-dead-containers-per-container memory-manager-policy
  minimum-container-ttl-duration minimum-image-ttl-duration node-ip node-labels node-status-max-images
  node-status-update-frequency oom-score-adj pod-cidr pod-infra-container-image pod-manifest-path pod-max-pids
  pods-per-core port protect-kernel-defaults provider-id qos-reserved read-only-port register-node
  register-with-taints registry-burst registry-qps reserved-cpus reserved-memory resolv-conf root-dir
  rotate-certificates rotate-server-certificates runonce runtime-cgroups runtime-request-timeout seccomp-default
  serialize-image-pulls streaming-connection-idle-timeout sync-frequency system-cgroups system-reserved
  system-reserved-cgroup tls-cert-file tls-cipher-suites tls-min-version tls-private-key-file topology-manager-policy
  topology-manager-policy-options topology-manager-scope v vmodule volume-plugin-dir volume-stats-agg-period`.split(
    /\s+/,
  ),
);

/** Milliseconds until Talos starts a failed service again. */
const RESTART_INTERVAL = 5000;

/** The kubelet's process, as Talos' service and its log show it. */
export class KubeletProcess {
  private run = new AbortController();
  private pid = 2000;
  private unknownFlag: string | undefined;

  constructor(private readonly boot: Boot) {}

  /** Whether it ends right after every start. */
  get crashes(): boolean {
    return this.unknownFlag !== undefined;
  }

  /** Starts it with the active configuration. */
  start(): void {
    const { configuration, services, logs, fleet, guest, signal } = this.boot;
    const flags = Object.keys(configuration?.v1alpha1.machine?.kubelet?.extraArgs ?? {}).sort();
    this.unknownFlag = flags.find((flag) => !FLAGS.has(flag.replaceAll('_', '-')));
    fleet.world.events.emit({ type: 'machine.kubelet', node: guest.node, runs: !this.crashes });
    services.set('kubelet', 'Starting', 'Starting service', undefined);
    services.set('kubelet', 'Preparing', 'Creating service runner', undefined);
    if (this.crashes) {
      this.run = new AbortController();
      this.crashForever(AbortSignal.any([signal, this.run.signal])).catch((error: unknown) =>
        fleet.failed(`kubelet of ${guest.node}`, error),
      );
      return;
    }
    this.startTask(undefined);
    logs.kubelet('I', this.pid, 'server.go:1262] "Started kubelet"');
    services.set('kubelet', 'Running', 'Health check successful', true);
  }

  stop(): void {
    this.run.abort();
    this.boot.services.stop('kubelet');
  }

  private startTask(healthy: boolean | undefined): void {
    this.pid += 1;
    this.boot.services.set(
      'kubelet',
      'Running',
      `Started task kubelet (PID ${this.pid}) for container kubelet`,
      healthy,
    );
  }

  private async crashForever(signal: AbortSignal): Promise<void> {
    const { services, logs, fleet } = this.boot;
    const error = `failed to parse kubelet flag: unknown flag: --${this.unknownFlag}`;
    // The first health check comes after the first crash.
    for (let healthy: false | undefined; ; healthy = false) {
      this.startTask(healthy);
      const line = logs.kubelet('E', this.pid, `run.go:72] "command failed" err="${error}"`);
      const failure = `task "kubelet" failed: exit code 1 (last log ${JSON.stringify(line)})`;
      services.set(
        'kubelet',
        'Waiting',
        `Error running Containerd(kubelet), going to restart forever: ${failure}`,
        healthy,
      );
      await fleet.world.clock.delay(RESTART_INTERVAL, signal);
      this.boot.refresh();
    }
  }
}
