# The cluster of the simulation. It runs release a, and is to run release b.
config:
  prox-ops:cluster:
    {
      name: simulated,
      vip: 127.251.0.9,
      subnet: 127.251.0.0/24,
      gateway: 127.251.0.254,
      nameservers: [127.251.0.254],
      timeServers: [127.251.0.254],
    }
  prox-ops:proxmox:
    endpoint: https://127.251.0.250:8006
    hosts:
      - { name: odin, memory: 262144, cores: 64, bridges: [vmbr0], storages: [ceph, local] }
      - { name: thor, memory: 262144, cores: 64, bridges: [vmbr0], storages: [ceph, local] }
    bridge: vmbr0
    storage: ceph
    dataStorage: local
    imageStorage: local
    templateIds: { a: 9000, b: 9010 }
  prox-ops:talos:
    extensions: { standard: [siderolabs/drbd], gpu: [] }
  prox-ops:releases:
    active: a
    a: { talos: v1.12.4, kubernetes: v1.34.1 }
    b: { talos: v1.13.0, kubernetes: v1.35.0 }
  prox-ops:roles:
    controlplane: { cores: 2, memory: 4096, disk: 20 }
    worker: { cores: 4, memory: 8192, disk: 20, dataDisk: 100 }
  prox-ops:linstor:
    guardEnabled: true
    namespace: piraeus-datastore
    controllerSelector: app.kubernetes.io/component=linstor-controller
    storagePool: lvm-thick
    evacuationTimeout: 900
    settleTimeout: 600
  prox-ops:rollout:
    {
      strategy: replace,
      networkProbe: false,
      watchTime: 0,
      firstWatchTime: 5,
      nodeReadyTimeout: 300,
      etcdTimeout: 300,
      suspendFlux: [apps],
      expendableVolumes: ['rook-ceph/osd.*'],
    }
  prox-ops:nodes:
    c1: { role: controlplane, vmId: 101, host: odin, address: 127.251.0.1 }
    c2: { role: controlplane, vmId: 102, host: thor, address: 127.251.0.2 }
    c3: { role: controlplane, vmId: 103, host: odin, address: 127.251.0.3 }
    w1: { role: worker, vmId: 111, host: odin, address: 127.251.0.11 }
    w2: { role: worker, vmId: 112, host: thor, address: 127.251.0.12 }
    w3: { role: worker, vmId: 113, host: odin, address: 127.251.0.13 }
    w4: { role: worker, vmId: 114, host: thor, address: 127.251.0.14 }
