# Follows https://github.com/mitchross/talos-argocd-proxmox. The sizes of the hosts are examples.
# Differences: the original has more workers, and Omni connects to each of its hosts separately. prox-ops needs all
# hosts in one Proxmox cluster. Names, ids and addresses are examples.
config:
  prox-ops:cluster:
    { name: home, subnet: 192.168.1.0/24, gateway: 192.168.1.1, nameservers: [1.1.1.1], timeServers: [pool.ntp.org] }
  prox-ops:proxmox:
    endpoint: https://192.168.1.10:8006
    bridge: vmbr0
    storage: local-lvm
    dataStorage: local-lvm
    imageStorage: local
    templateIds: { a: 9000, b: 9010, intel: 9100 }
    vm: { vga: { type: std } }
    hosts:
      - { name: hp-sff, memory: 32768, cores: 8, bridges: [vmbr0], storages: [local, local-lvm] }
      - name: hp-elite
        memory: 30720
        cores: 20
        bridges: [vmbr0]
        storages: [local, local-lvm, hp-elite-vmstore]
        dataStorage: hp-elite-vmstore
        pci: [intel-igpu]
        usb: [zigbee]
      - name: threadripper
        memory: 131072
        cores: 32
        bridges: [vmbr0]
        storages: [local, nvme0-vmstore, nvme1-vmstore, ssd-ent]
        storage: nvme0-vmstore
        dataStorage: nvme1-vmstore
        pci: [gpu-1, gpu-2]
  prox-ops:talos:
    contract: v1.15
    extensions:
      standard: [siderolabs/qemu-guest-agent]
      intel: [siderolabs/i915]
      gpu: [siderolabs/nvidia-open-gpu-kernel-modules-production, siderolabs/nvidia-container-toolkit-production]
  prox-ops:releases: { active: a, a: { talos: v1.15.0, kubernetes: v1.38.0 } }
  prox-ops:roles:
    controlplane: { cores: 4, memory: 6144, disk: 128 }
    worker: { cores: 8, memory: 4096, disk: 128 }
  prox-ops:nodes:
    control: { role: controlplane, vmId: 101, host: hp-sff, address: 192.168.1.101 }
    elite:
      role: worker
      vmId: 111
      host: hp-elite
      address: 192.168.1.111
      variant: intel
      pci: [intel-igpu]
      usb: [zigbee]
      hardware: { cores: 16, memory: 26624, dataDisk: 440 }
      vm: { usbs: { usb0: { usb3: true } } }
    gpu:
      role: worker
      vmId: 121
      host: threadripper
      address: 192.168.1.121
      variant: gpu
      pci: [gpu-1, gpu-2]
      bios: ovmf
      hardware: { cores: 24, memory: 65536, disk: 450, dataDisk: [450, { size: 300, storage: ssd-ent }] }
      vm: { cpu: { numa: true } }
