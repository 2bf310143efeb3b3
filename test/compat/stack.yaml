# A stack file for format 1. The test replaces 127.0 by the network of its lab.
config:
  prox-ops:cluster:
    name: lab
    vip: 127.0.67.9
    subnet: 127.0.66.0/23
    gateway: 127.0.66.1
    nameservers: [127.0.66.1]
    timeServers: [127.0.66.1]
  prox-ops:proxmox:
    endpoint: https://127.0.66.10:8006
    hosts:
      - { name: baldar, memory: 65536, cores: 16, bridges: [vmbr1], storages: [local, local-lvm] }
    bridge: vmbr1
    storage: local-lvm
    dataStorage: local-lvm
    imageStorage: local
    templateIds: { a: 7000, b: 7010 }
  prox-ops:talos:
    imageFactory: http://127.0.0.1:8080
    extensions: { standard: [siderolabs/qemu-guest-agent], gpu: [] }
  prox-ops:releases:
    active: a
  prox-ops:roles:
    controlplane: { cores: 2, memory: 4096, disk: 20 }
    worker: { cores: 2, memory: 4096, disk: 20 }
  prox-ops:nodes:
    lab-ctrl-1: { role: controlplane, vmId: 7101, host: baldar, address: 127.0.67.11 }
    lab-work-1: { role: worker, vmId: 7111, host: baldar, address: 127.0.67.21 }
    lab-work-2: { role: worker, vmId: 7112, host: baldar, address: 127.0.67.22 }
    lab-work-3: { role: worker, vmId: 7113, host: baldar, address: 127.0.67.23 }
    lab-work-4: { role: worker, vmId: 7114, host: baldar, address: 127.0.67.24 }
