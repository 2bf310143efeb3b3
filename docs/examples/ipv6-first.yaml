# Dual stack with IPv6 first, on three hosts that also run Ceph. The nodes boot an image that you build yourself, with a private
# extension for BGP. SOPS has encrypted the two files that end in .sops.yaml; put your own next to this one.
config:
  prox-ops:cluster:
    name: six
    vip: '2001:db8:101::10'
    subnet: 192.0.2.0/24
    gateway: 192.0.2.254
    mtu: 1450
    nameservers: ['2001:db8::53', 192.0.2.53]
    podSubnets: [10.101.224.0/20]
    serviceSubnets: [10.101.96.0/24]
    ipv6:
      first: true
      subnet: '2001:db8:101::/64'
      gateway: 'fe80::101:fffe'
      podSubnet: '2001:db8:224::/60'
      serviceSubnet: '2001:db8:96::/108'
    cni: cilium
  prox-ops:cilium: { chart: 'oci://quay.io/cilium/charts/cilium', version: 1.20.1 } # cilium.yaml needs ipv6.enabled
  prox-ops:bootstrap:
    # With this key, Flux opens the secrets that VolSync needs to restore the volumes after a rebuild.
    - manifest: bootstrap/flux-key.sops.yaml
  prox-ops:gitops: { tool: flux, repository: 'https://git.example.org/you/six', path: clusters/six }
  prox-ops:proxmox:
    endpoint: https://198.51.100.1:8006
    hosts:
      # On each host, the mapping igpu has the PCI address of one virtual function of the GPU.
      - { name: pve1, memory: 131072, cores: 20, bridges: [vmbr0, vnet101], storages: [rbd, local], pci: [igpu] }
      - { name: pve2, memory: 131072, cores: 20, bridges: [vmbr0, vnet101], storages: [rbd, local], pci: [igpu] }
      - { name: pve3, memory: 131072, cores: 20, bridges: [vmbr0, vnet101], storages: [rbd, local], pci: [igpu] }
    bridge: vnet101 # a network of the SDN
    trunkBridge: vmbr0
    storage: rbd
    templateIds: { a: 9000, b: 9010 }
    vm: { disks: { scsi1: { size: 10 } } } # for swap; deleted with the VM
  prox-ops:talos:
    importSecrets: secrets.sops.yaml
    # These two keys only describe the images below. Without net.ifnames, the NICs are ens18 and ens19.
    extensions:
      standard: [frr, siderolabs/crun, siderolabs/ctr, siderolabs/qemu-guest-agent]
      gpu: [frr, siderolabs/crun, siderolabs/ctr, siderolabs/qemu-guest-agent, siderolabs/xe]
    kernelArgs:
      standard: [-net.ifnames, -selinux, mitigations=off]
      gpu: [-net.ifnames, -selinux, mitigations=off, xe.force_probe=4680]
    patches:
      cluster:
        - machine: { features: { hostDNS: { enabled: true, forwardKubeDNSToHost: false } } }
        - apiVersion: v1alpha1
          kind: SwapVolumeConfig
          name: swap
          provisioning: { diskSelector: { match: '!system_disk' }, minSize: 8GiB, maxSize: 8GiB }
      controlplane:
        # etcd advertises only the loopback address in each node's patch, which BGP announces.
        - cluster: { etcd: { advertisedSubnets: { $patch: delete } } }
      worker:
        # The attachments of Multus use ens19.30 and ens19.31.
        - machine:
            network:
              interfaces: [{ interface: ens19, dhcp: false, vlans: [{ vlanId: 30 }, { vlanId: 31 }] }]
  prox-ops:releases:
    # For a new build, even of the same Talos, write its digests into slot b and make that the active one.
    active: a
    a:
      talos: v1.12.4
      kubernetes: v1.34.1
      images:
        standard:
          installer: registry.example.org/talos/frr:v1.12.4@sha256:aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa
          disk:
            url: https://files.example.org/talos/v1.12.4/frr.qcow2
            sha256: bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb
        gpu:
          installer: registry.example.org/talos/frr-xe:v1.12.4@sha256:cccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccc
          disk:
            url: https://files.example.org/talos/v1.12.4/frr-xe.qcow2
            sha256: dddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddd
  prox-ops:roles:
    controlplane: { cores: 4, memory: 8192, disk: 60 }
    worker: { cores: 6, memory: 16384, disk: 80, vm: { hostpcis: { hostpci0: { rombar: false } } } }
  prox-ops:nodes:
    six-ctrl-1:
      role: controlplane
      vmId: 1011
      host: pve1
      address: 192.0.2.11
      ipv6: '2001:db8:101::11'
      bios: ovmf
      patches:
        - machine:
            network:
              interfaces: [{ interface: dummy0, dummy: true, addresses: ['2001:db8:fe::11/128', 203.0.113.11/32] }]
          cluster: { etcd: { advertisedSubnets: ['2001:db8:fe::11/128'] } }
        - apiVersion: v1alpha1
          kind: ExtensionServiceConfig
          name: frr
          configFiles: [{ mountPath: /usr/local/etc/frr/frr.conf, content: 'ip router-id 203.0.113.11' }]
    six-ctrl-2:
      role: controlplane
      vmId: 1012
      host: pve2
      address: 192.0.2.12
      ipv6: '2001:db8:101::12'
      bios: ovmf
      patches:
        - machine:
            network:
              interfaces: [{ interface: dummy0, dummy: true, addresses: ['2001:db8:fe::12/128', 203.0.113.12/32] }]
          cluster: { etcd: { advertisedSubnets: ['2001:db8:fe::12/128'] } }
        - apiVersion: v1alpha1
          kind: ExtensionServiceConfig
          name: frr
          configFiles: [{ mountPath: /usr/local/etc/frr/frr.conf, content: 'ip router-id 203.0.113.12' }]
    six-ctrl-3:
      role: controlplane
      vmId: 1013
      host: pve3
      address: 192.0.2.13
      ipv6: '2001:db8:101::13'
      bios: ovmf
      patches:
        - machine:
            network:
              interfaces: [{ interface: dummy0, dummy: true, addresses: ['2001:db8:fe::13/128', 203.0.113.13/32] }]
          cluster: { etcd: { advertisedSubnets: ['2001:db8:fe::13/128'] } }
        - apiVersion: v1alpha1
          kind: ExtensionServiceConfig
          name: frr
          configFiles: [{ mountPath: /usr/local/etc/frr/frr.conf, content: 'ip router-id 203.0.113.13' }]
    six-work-1:
      role: worker
      vmId: 1021
      host: pve1
      address: 192.0.2.21
      ipv6: '2001:db8:101::21'
      bios: ovmf
      variant: gpu
      pci: [igpu]
      trunk: { vlans: [30, 31], mtu: 1500 }
      patches:
        - machine:
            network:
              interfaces: [{ interface: dummy0, dummy: true, addresses: ['2001:db8:fe::21/128', 203.0.113.21/32] }]
        - apiVersion: v1alpha1
          kind: ExtensionServiceConfig
          name: frr
          configFiles: [{ mountPath: /usr/local/etc/frr/frr.conf, content: 'ip router-id 203.0.113.21' }]
    six-work-2:
      role: worker
      vmId: 1022
      host: pve2
      address: 192.0.2.22
      ipv6: '2001:db8:101::22'
      bios: ovmf
      variant: gpu
      pci: [igpu]
      trunk: { vlans: [30, 31], mtu: 1500 }
      patches:
        - machine:
            network:
              interfaces: [{ interface: dummy0, dummy: true, addresses: ['2001:db8:fe::22/128', 203.0.113.22/32] }]
        - apiVersion: v1alpha1
          kind: ExtensionServiceConfig
          name: frr
          configFiles: [{ mountPath: /usr/local/etc/frr/frr.conf, content: 'ip router-id 203.0.113.22' }]
    six-work-3:
      role: worker
      vmId: 1023
      host: pve3
      address: 192.0.2.23
      ipv6: '2001:db8:101::23'
      bios: ovmf
      variant: gpu
      pci: [igpu]
      trunk: { vlans: [30, 31], mtu: 1500 }
      patches:
        - machine:
            network:
              interfaces: [{ interface: dummy0, dummy: true, addresses: ['2001:db8:fe::23/128', 203.0.113.23/32] }]
        - apiVersion: v1alpha1
          kind: ExtensionServiceConfig
          name: frr
          configFiles: [{ mountPath: /usr/local/etc/frr/frr.conf, content: 'ip router-id 203.0.113.23' }]
