# Follows https://github.com/vdupain/terraform-proxmox-talos-k8s-cluster. The sizes of the hosts are examples.
# Differences: this Terraform module lets Proxmox choose VM ids and DHCP choose addresses, while prox-ops needs fixed
# ones. The nodes are examples.
config:
  prox-ops:cluster:
    name: home
    subnet: 192.168.1.0/24
    gateway: 192.168.1.1
    nameservers: [1.1.1.1]
    timeServers: [pool.ntp.org]
    endpoint: 'https://192.168.1.101:6443'
  prox-ops:proxmox:
    endpoint: https://192.168.1.10:8006
    bridge: vmbr0
    storage: local-lvm
    dataStorage: local-lvm
    imageStorage: local
    templateIds: { a: 9000, b: 9010 }
    vm: { disks: { system: { cache: writethrough, ssd: false }, scsi1: { cache: writethrough, ssd: false } } }
    hosts:
      - { name: pve, memory: 32768, cores: 8, bridges: [vmbr0], storages: [local, local-lvm] }
  prox-ops:talos: { contract: v1.15, extensions: { standard: [siderolabs/qemu-guest-agent] } }
  prox-ops:releases: { active: a, a: { talos: v1.15.0, kubernetes: v1.38.0 } }
  prox-ops:roles:
    controlplane: { cores: 4, memory: 6144, disk: 128, dataDisk: 20 }
    worker: { cores: 8, memory: 4096, disk: 128 }
  prox-ops:nodes:
    home-cp-0: { role: controlplane, vmId: 101, host: pve, address: 192.168.1.101 }
    home-cp-1: { role: controlplane, vmId: 102, host: pve, address: 192.168.1.102 }
    home-cp-2: { role: controlplane, vmId: 103, host: pve, address: 192.168.1.103 }
