# Helm values of Cilium. `prox-ops up` installs the first Cilium with them. Give Flux or Argo CD this same file: then the
# hand-over restarts nothing. Later changes of it are theirs to apply.

# Pod addresses come from cluster.podSubnets.
ipam:
  mode: kubernetes

# kube-proxy is off.
kubeProxyReplacement: true

# KubePrism, Talos' load balancer for the API on every node. Cilium needs the API before there are services.
k8sServiceHost: localhost
k8sServicePort: 7445

# Talos has mounted cgroups already.
cgroup:
  autoMount:
    enabled: false
  hostRoot: /sys/fs/cgroup

# The chart's default lists have SYS_MODULE, but Talos lets no pod load kernel modules.
securityContext:
  capabilities:
    ciliumAgent:
      - CHOWN
      - KILL
      - NET_ADMIN
      - NET_RAW
      - IPC_LOCK
      - SYS_ADMIN
      - SYS_RESOURCE
      - DAC_OVERRIDE
      - FOWNER
      - SETGID
      - SETUID
    cleanCiliumState:
      - NET_ADMIN
      - SYS_ADMIN
      - SYS_RESOURCE

# Keeps the configuration of other CNI plugins, like Multus on nodes with a trunk.
cni:
  exclusive: false

# A Job renews Hubble's certificates. By default Helm makes new ones at every render, and Argo CD never gets in sync.
hubble:
  tls:
    auto:
      method: cronJob

# With `bpf.masquerade: true` also set `bpf.hostLegacyRouting: true`, or CoreDNS does not reach Talos' resolver.

# A cluster of one node gets `operator.replicas: 1`. Set that here, too, before Flux or Argo CD takes over.
