# Seven computers without Proxmox. LINSTOR keeps the volumes, and Argo starts the rollouts from another cluster.
# Every change is made in place. `npx prox-ops adopt --metal` writes such a file for a running cluster.
config:
  prox-ops:cluster:
    name: rack
    vip: 192.0.2.10
    subnet: 192.0.2.0/24
    gateway: 192.0.2.1
    nameservers: [192.0.2.1]
    dhcp: true
    podSubnets: [10.244.0.0/16]
    serviceSubnets: [10.96.0.0/12]
    cni: cilium
    allowSchedulingOnControlPlanes: true
  prox-ops:cilium: { chart: 'oci://quay.io/cilium/charts/cilium', version: 1.20.1 }
  prox-ops:talos:
    extensions:
      standard: [siderolabs/drbd, siderolabs/i915, siderolabs/intel-ucode, siderolabs/nvme-cli]
      gpu:
        - siderolabs/drbd
        - siderolabs/i915
        - siderolabs/intel-ucode
        - siderolabs/nvme-cli
        - siderolabs/nvidia-open-gpu-kernel-modules-lts
        - siderolabs/nvidia-container-toolkit-lts
    customization:
      standard: { bootloader: sd-boot }
      gpu: { bootloader: sd-boot }
    kubelet: { extraArgs: { rotate-server-certificates: 'true' } }
    patches:
      controlplane:
        # The control planes run pods, so they may also receive the traffic of load balancers.
        - machine: { nodeLabels: { node.kubernetes.io/exclude-from-external-load-balancers: { $patch: delete } } }
        - cluster:
            # Something must approve the certificates that the kubelets request.
            extraManifests: ['https://git.example.org/you/rack/raw/main/certificate-approver.yaml']
            etcd: { extraArgs: { listen-metrics-urls: 'http://0.0.0.0:2381' } }
  prox-ops:releases:
    active: a
    a: { talos: v1.12.4, kubernetes: v1.35.0 }
  prox-ops:linstor:
    storagePool: lvm-thick
    alwaysEvacuate: true # no volume is a copy short while a node reboots
    evacuationTimeout: 2700
    settleTimeout: 1800
  prox-ops:addons:
    linstorHostDevices: [/dev/sda]
  prox-ops:automation:
    trigger:
      managementCluster: true # `npx prox-ops templates` prints the objects for that cluster
      namespace: rollouts-rack
      image: registry.example.org/prox-ops:v1@sha256:0000000000000000000000000000000000000000000000000000000000000000
      repository: https://git.example.org/you/rack.git
      stack: rack
  prox-ops:nodes:
    rack-1:
      role: controlplane
      address: 192.0.2.11
      mac: '02:00:00:00:00:01'
      uuid: 4c4c4544-0000-4000-8000-000000000001
      metal: { installDisk: /dev/nvme0n1, dataDisks: [/dev/sda] }
    rack-2:
      role: controlplane
      address: 192.0.2.12
      mac: '02:00:00:00:00:02'
      uuid: 4c4c4544-0000-4000-8000-000000000002
      metal: { installDisk: /dev/nvme0n1, dataDisks: [/dev/sda] }
    rack-3:
      role: controlplane
      address: 192.0.2.13
      mac: '02:00:00:00:00:03'
      uuid: 4c4c4544-0000-4000-8000-000000000003
      metal: { installDisk: /dev/nvme0n1, dataDisks: [/dev/sda] }
    rack-4:
      role: worker
      address: 192.0.2.14
      mac: '02:00:00:00:00:04'
      uuid: 4c4c4544-0000-4000-8000-000000000004
      metal: { installDisk: /dev/nvme0n1, dataDisks: [/dev/sda] }
    rack-5:
      role: worker
      address: 192.0.2.15
      mac: '02:00:00:00:00:05'
      uuid: 4c4c4544-0000-4000-8000-000000000005
      metal: { installDisk: /dev/nvme0n1, dataDisks: [/dev/sda] }
    rack-6:
      role: worker
      address: 192.0.2.16
      mac: '02:00:00:00:00:06'
      uuid: 4c4c4544-0000-4000-8000-000000000006
      metal: { installDisk: /dev/nvme0n1, dataDisks: [/dev/sda] }
    rack-7:
      role: worker
      address: 192.0.2.17
      mac: '02:00:00:00:00:07'
      uuid: 4c4c4544-0000-4000-8000-000000000007
      metal: { installDisk: /dev/nvme0n1, dataDisks: [/dev/sda] }
      variant: gpu
