# Fifteen VMs on four hosts with Proxmox VE 8.4 and Ceph. Each worker has a NIC in two further VLANs, and two workers have a GPU.
# The repository is public, so it has no runners: see `npx prox-ops ci init --public`. Put your own files into bootstrap/.
config:
  prox-ops:cluster:
    name: vlans
    vip: 192.0.2.20
    subnet: 192.0.2.0/24
    gateway: 192.0.2.254
    nameservers: [192.0.2.254]
    cni: cilium # only the first build installs it; then Flux takes it over
  prox-ops:cilium: { chart: 'oci://quay.io/cilium/charts/cilium', version: 1.20.1 }
  prox-ops:bootstrap:
    # What Flux needs before it can start, in this order. Only a first build or a rebuild installs these.
    - chart: oci://ghcr.io/coredns/charts/coredns
      version: 1.45.0
      name: coredns
      namespace: kube-system
      values: bootstrap/coredns.yaml
    - chart: oci://quay.io/jetstack/charts/cert-manager
      version: v1.19.1
      name: cert-manager
      namespace: cert-manager
      values: bootstrap/cert-manager.yaml
    - manifest: bootstrap/flux-key.sops.yaml
  prox-ops:gitops: { tool: flux, repository: 'https://git.example.org/you/vlans', path: clusters/vlans }
  prox-ops:proxmox:
    endpoint: https://192.0.2.241:8006
    hosts:
      - { name: pve1, memory: 262144, cores: 96, bridges: [vmbr1], storages: [rbd, local] }
      - { name: pve2, memory: 262144, cores: 96, bridges: [vmbr1], storages: [rbd, local], pci: [pve2-gpu] }
      - { name: pve3, memory: 262144, cores: 96, bridges: [vmbr1], storages: [rbd, local] }
      - { name: pve4, memory: 262144, cores: 96, bridges: [vmbr1], storages: [rbd, local], pci: [pve4-gpu] }
    bridge: vmbr1
    trunkBridge: vmbr1
    storage: rbd
    templateIds: { a: 9000, b: 9010 }
    vm:
      cpu: { numa: true }
      scsiHardware: virtio-scsi-pci
      tpmState: { version: v2.0 }
      # Edit the rules of a VM's firewall in Proxmox. The VM that replaces it gets them.
      networkDevices: { net0: { firewall: true } }
  prox-ops:talos:
    extensions:
      standard: [siderolabs/qemu-guest-agent]
      gpu:
        - siderolabs/qemu-guest-agent
        - siderolabs/nonfree-kmod-nvidia-production
        - siderolabs/nvidia-container-toolkit-production
    patches:
      cluster:
        - machine:
            kubelet: { extraConfig: { serializeImagePulls: false } }
            sysctls: { fs.inotify.max_user_instances: '8192' }
      controlplane:
        - cluster:
            coreDNS: { disabled: true } # the chart above provides it
            etcd: { extraArgs: { listen-metrics-urls: 'http://0.0.0.0:2381' } }
      gpu:
        - machine: { sysctls: { net.core.bpf_jit_harden: '1' } }
  prox-ops:releases:
    active: a
    a: { talos: v1.11.3, kubernetes: v1.34.1 }
  prox-ops:roles:
    controlplane: { cores: 4, sockets: 2, memory: 16384, disk: 100 }
    # No data disks: Rook connects the cluster to the Ceph of the hosts.
    worker:
      cores: 16
      sockets: 2
      memory: 32768
      disk: 100
      vm: { networkDevices: { net1: { firewall: true }, net2: { firewall: true } } }
  prox-ops:networks:
    # In the order of their VLANs, the NICs are eth1 and eth2. The attachments of Multus use these names.
    iot: { vlan: 62, subnet: 198.51.100.0/24 }
    dmz: { vlan: 81, subnet: 203.0.113.0/24 }
  prox-ops:nodes:
    ctrl-1: { role: controlplane, vmId: 8001, host: pve1, address: 192.0.2.1, bios: ovmf }
    ctrl-2: { role: controlplane, vmId: 8002, host: pve2, address: 192.0.2.2, bios: ovmf }
    ctrl-3: { role: controlplane, vmId: 8003, host: pve3, address: 192.0.2.3, bios: ovmf }
    work-1:
      role: worker
      vmId: 8004
      host: pve4
      address: 192.0.2.4
      bios: ovmf
      networks: { iot: 198.51.100.4/24, dmz: 203.0.113.4/24 }
    work-2:
      role: worker
      vmId: 8005
      host: pve1
      address: 192.0.2.5
      bios: ovmf
      networks: { iot: 198.51.100.5/24, dmz: 203.0.113.5/24 }
    work-3:
      role: worker
      vmId: 8006
      host: pve3
      address: 192.0.2.6
      bios: ovmf
      networks: { iot: 198.51.100.6/24, dmz: 203.0.113.6/24 }
    work-4:
      role: worker
      vmId: 8007
      host: pve4
      address: 192.0.2.7
      bios: ovmf
      networks: { iot: 198.51.100.7/24, dmz: 203.0.113.7/24 }
      variant: gpu
      pci: [pve4-gpu]
      labels: { nvidia.com/gpu.present: 'true' }
    work-5:
      role: worker
      vmId: 8008
      host: pve2
      address: 192.0.2.8
      bios: ovmf
      networks: { iot: 198.51.100.8/24, dmz: 203.0.113.8/24 }
    work-6:
      role: worker
      vmId: 8009
      host: pve1
      address: 192.0.2.9
      bios: ovmf
      networks: { iot: 198.51.100.9/24, dmz: 203.0.113.9/24 }
    work-7:
      role: worker
      vmId: 8010
      host: pve3
      address: 192.0.2.10
      bios: ovmf
      networks: { iot: 198.51.100.10/24, dmz: 203.0.113.10/24 }
    work-8:
      role: worker
      vmId: 8011
      host: pve4
      address: 192.0.2.11
      bios: ovmf
      networks: { iot: 198.51.100.11/24, dmz: 203.0.113.11/24 }
    work-9:
      role: worker
      vmId: 8012
      host: pve1
      address: 192.0.2.12
      bios: ovmf
      networks: { iot: 198.51.100.12/24, dmz: 203.0.113.12/24 }
    work-10:
      role: worker
      vmId: 8013
      host: pve2
      address: 192.0.2.13
      bios: ovmf
      networks: { iot: 198.51.100.13/24, dmz: 203.0.113.13/24 }
      variant: gpu
      pci: [pve2-gpu]
      labels: { nvidia.com/gpu.present: 'true' }
    work-11:
      role: worker
      vmId: 8014
      host: pve3
      address: 192.0.2.14
      bios: ovmf
      networks: { iot: 198.51.100.14/24, dmz: 203.0.113.14/24 }
    work-12:
      role: worker
      vmId: 8015
      host: pve2
      address: 192.0.2.15
      bios: ovmf
      networks: { iot: 198.51.100.15/24, dmz: 203.0.113.15/24 }
