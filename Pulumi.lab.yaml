# The production inventory on loopback, for the lab (npx prox-ops lab up). Generated from Pulumi.prod.yaml.

# The production cluster: 3 control planes and 12 workers, 2 of them with GPUs, on 4 Proxmox hosts.
# Credentials are not here: set PROXMOX_VE_API_TOKEN, or `npx prox-ops secrets set proxmoxToken`.
config:
  prox-ops:cluster:
    name: prox-ops
    vip: 127.20.67.20
    subnet: 127.20.66.0/23
    gateway: 127.20.66.1
    nameservers: [ 1.1.1.1, 1.0.0.1 ]
    timeServers: [ 162.159.200.1, 162.159.200.123 ]
    podSubnets: [ 10.42.0.0/16 ]
    serviceSubnets: [ 10.43.0.0/16 ]
    cni: cilium
  # The first build installs this Cilium. After that it belongs to Flux or Argo CD: docs/gitops.md.
  prox-ops:cilium:
    chart: lab/charts/cilium
    version: 1.20.1
    values: cilium.yaml
  prox-ops:proxmox:
    endpoint: https://127.20.66.10:8006
    # Template ids depend on the order of this list: add new hosts at the end.
    hosts:
      - name: baldar
        memory: 262144
        cores: 96
        bridges: [ vmbr0, vmbr1 ]
        storages: [ vms-ceph, local, local-lvm ]
      - name: heimdall
        memory: 262144
        cores: 96
        bridges: [ vmbr0, vmbr1 ]
        storages: [ vms-ceph, local, local-lvm ]
        pci: [ heimdall-gpu ]
      - name: odin
        memory: 262144
        cores: 96
        bridges: [ vmbr0, vmbr1 ]
        storages: [ vms-ceph, local, local-lvm ]
      - name: thor
        memory: 262144
        cores: 96
        bridges: [ vmbr0, vmbr1 ]
        storages: [ vms-ceph, local, local-lvm ]
        pci: [ thor-gpu ]
    bridge: vmbr1
    trunkBridge: vmbr0
    storage: vms-ceph
    dataStorage: local-lvm
    imageStorage: local
    # Two ids a host and slot: 9000-9007 and 9010-9017.
    templateIds: { a: 9000, b: 9010 }
  prox-ops:talos:
    imageFactory: http://127.20.0.1:8080
    extensions:
      standard:
        - siderolabs/drbd
        - siderolabs/qemu-guest-agent
      gpu:
        - siderolabs/drbd
        - siderolabs/nonfree-kmod-nvidia-production
        - siderolabs/nvidia-container-toolkit-production
        - siderolabs/qemu-guest-agent
  # Nodes run the active slot. A new release goes into the other one, so that this one stays bootable for a rollback:
  # `npx prox-ops release v1.15.0`.
  prox-ops:releases:
    active: a
    a: { talos: v1.14.8, kubernetes: v1.36.3 }
  prox-ops:roles:
    controlplane: { cores: 4, memory: 16384, disk: 100 }
    worker: { cores: 16, memory: 32768, disk: 100, dataDisk: 200 }
  prox-ops:networks:
    iot: { vlan: 62, subnet: 127.20.62.0/23 }
    dmz: { vlan: 81, subnet: 127.20.81.0/24 }
  prox-ops:linstor:
    guardEnabled: true
    namespace: piraeus-datastore
    controllerSelector: app.kubernetes.io/component=linstor-controller
    storagePool: lvm-thick
    url: http://127.20.0.1:3370
  prox-ops:rollout:
    evictUnmanagedPods: true
    watchTime: 0
    firstWatchTime: 1
  prox-ops:nodes:
    k8s-ctrl-1: { role: controlplane, vmId: 8001, host: baldar, address: 127.20.67.1 }
    k8s-ctrl-2: { role: controlplane, vmId: 8002, host: heimdall, address: 127.20.67.2 }
    k8s-ctrl-3: { role: controlplane, vmId: 8003, host: odin, address: 127.20.67.3 }
    k8s-work-1:
      role: worker
      vmId: 8004
      host: thor
      address: 127.20.67.4
      networks: { iot: 127.20.62.4/23, dmz: 127.20.81.4/24 }
    k8s-work-2:
      role: worker
      vmId: 8005
      host: baldar
      address: 127.20.67.5
      networks: { iot: 127.20.62.5/23, dmz: 127.20.81.5/24 }
    k8s-work-3:
      role: worker
      vmId: 8006
      host: odin
      address: 127.20.67.6
      networks: { iot: 127.20.62.6/23, dmz: 127.20.81.6/24 }
    k8s-work-4:
      role: worker
      vmId: 8007
      host: thor
      address: 127.20.67.7
      networks: { iot: 127.20.62.7/23, dmz: 127.20.81.7/24 }
      variant: gpu
      pci: [ thor-gpu ]
      labels: { nvidia.com/gpu.present: "true", gpu.nvidia.com/model: rtx-a2000 }
    k8s-work-5:
      role: worker
      vmId: 8008
      host: heimdall
      address: 127.20.67.8
      networks: { iot: 127.20.62.8/23, dmz: 127.20.81.8/24 }
    k8s-work-6:
      role: worker
      vmId: 8009
      host: baldar
      address: 127.20.67.9
      networks: { iot: 127.20.62.9/23, dmz: 127.20.81.9/24 }
    k8s-work-11:
      role: worker
      vmId: 8010
      host: odin
      address: 127.20.67.10
      networks: { iot: 127.20.62.10/23, dmz: 127.20.81.10/24 }
    k8s-work-12:
      role: worker
      vmId: 8011
      host: thor
      address: 127.20.67.11
      networks: { iot: 127.20.62.11/23, dmz: 127.20.81.11/24 }
    k8s-work-13:
      role: worker
      vmId: 8012
      host: baldar
      address: 127.20.67.12
      networks: { iot: 127.20.62.12/23, dmz: 127.20.81.12/24 }
    k8s-work-14:
      role: worker
      vmId: 8013
      host: heimdall
      address: 127.20.67.13
      networks: { iot: 127.20.62.13/23, dmz: 127.20.81.13/24 }
      variant: gpu
      pci: [ heimdall-gpu ]
      labels: { nvidia.com/gpu.present: "true", gpu.nvidia.com/model: rtx-a5000 }
    k8s-work-15:
      role: worker
      vmId: 8014
      host: odin
      address: 127.20.67.14
      networks: { iot: 127.20.62.14/23, dmz: 127.20.81.14/24 }
    k8s-work-16:
      role: worker
      vmId: 8015
      host: thor
      address: 127.20.67.15
      networks: { iot: 127.20.62.15/23, dmz: 127.20.81.15/24 }
encryptionsalt: v1:bn6IYsQoAU4=:v1:pBJZTWn+qJjUSyO+:qjpauFeoiv4XF9juMJ9Tyw6o/yUelg==
