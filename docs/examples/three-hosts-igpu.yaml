# Follows https://github.com/vehagn/homelab. The sizes of the hosts are examples.
# Differences: the original has two larger nodes, fixed MAC addresses, and name servers from cloud-init.
config:
  prox-ops:cluster:
    name: talos
    subnet: 192.168.1.0/24
    gateway: 192.168.1.1
    nameservers: [1.1.1.1]
    timeServers: [pool.ntp.org]
    vip: 192.168.1.99
  prox-ops:proxmox:
    endpoint: https://192.168.1.10:8006
    bridge: vmbr0
    storage: local-lvm
    dataStorage: local-lvm
    imageStorage: local
    templateIds: { a: 9000, b: 9010 }
    vm: { vga: { type: std }, disks: { system: { cache: writethrough } } }
    hosts:
      - { name: abel, memory: 49152, cores: 8, bridges: [vmbr0], storages: [local, local-lvm], pci: [iGPU] }
      - { name: euclid, memory: 32768, cores: 4, bridges: [vmbr0], storages: [local, local-lvm], pci: [iGPU] }
      - { name: cantor, memory: 32768, cores: 4, bridges: [vmbr0], storages: [local, local-lvm] }
  prox-ops:talos:
    contract: v1.15
    extensions: { standard: [siderolabs/i915, siderolabs/intel-ucode, siderolabs/qemu-guest-agent] }
  prox-ops:releases: { active: a, a: { talos: v1.15.0, kubernetes: v1.38.0 } }
  prox-ops:roles:
    controlplane: { cores: 4, memory: 6144, disk: 128 }
    worker: { cores: 8, memory: 4096, disk: 128 }
  prox-ops:nodes:
    ctrl-00: { role: controlplane, vmId: 800, host: abel, address: 192.168.1.100, pci: [iGPU] }
    ctrl-01: { role: controlplane, vmId: 801, host: euclid, address: 192.168.1.101, pci: [iGPU] }
    ctrl-02: { role: controlplane, vmId: 802, host: cantor, address: 192.168.1.102 }
    work-00: { role: worker, vmId: 810, host: abel, address: 192.168.1.110 }
