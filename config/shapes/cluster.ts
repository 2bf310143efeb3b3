import { z } from 'zod';
import { bridge, cidr, device, dnsLabel, flag, form, ip, mtu, oneOf, text, vlanId } from './scalars';

export const DEFAULT_TIME_SERVERS = ['time.cloudflare.com'];

/** Kubernetes allows a second subnet only for IPv6, which is in `ipv6`. */
const oneSubnet = z.array(cidr).length(1, { error: 'expected one network' });

/** It is also a Proxmox tag and the value of a Kubernetes label. */
const clusterName = form(
  /^(?=.{1,63}$)[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$/,
  'a DNS name of at most 63 characters (lower-case letters, digits, hyphens and dots)',
);

const ENDPOINT = 'a URL with a port and no path, like https://k8s.example.org:6443';
const ENDPOINT_FORM = /^https:\/\/([\w.-]+|\[[\da-f:]+\]):\d+\/?$/;
const endpoint = form(ENDPOINT_FORM, ENDPOINT).refine((value) => !ENDPOINT_FORM.test(value) || URL.canParse(value), {
  error: `expected ${ENDPOINT}`,
});

const dualStack = z.strictObject({
  subnet: cidr.describe(
    'Network of the first NIC. A node without `nodes.<name>.ipv6` has the address that ends with its IPv4 address: fd00:1::10:0:0:5.',
  ),
  gateway: ip.optional().describe('Default gateway. Absent: from router advertisements.'),
  podSubnet: cidr.describe('Addresses of pods. A node gets a /64 of them.'),
  serviceSubnet: cidr.describe('Addresses of services, /108 or smaller.'),
  first: flag
    .optional()
    .describe(
      'IPv6 comes before IPv4 for pods, services, the kubelet, etcd and the API server. A running cluster keeps its order. Default: false.',
    ),
});

export const cluster = z
  .strictObject({
    name: clusterName.describe(
      'Name of the cluster. Never change it: the UUIDs and MACs of its VMs are derived from it.',
    ),
    vip: ip.optional().describe('Shared virtual address of the control planes, in `subnet` or `ipv6.subnet`.'),
    endpoint: endpoint
      .optional()
      .describe('URL of the Kubernetes API. Default: port 6443 of the VIP, or else of the only control plane.'),
    subnet: cidr.describe('Network of the first NIC of every node, in CIDR notation.'),
    vlan: vlanId.optional().describe('VLAN tag of the first NIC of every node. Default: untagged.'),
    mtu: mtu.optional().describe('MTU of the first NIC of every node.'),
    gateway: ip.describe('Default gateway, in the subnet.'),
    dhcp: flag
      .default(false)
      .describe(
        'Nodes get their address from DHCP. Your DHCP server must reserve `nodes.<name>.address` for `nodes.<name>.mac`.',
      ),
    configureNics: flag
      .optional()
      .describe('With false, VMs get their network from your patches, DHCP or cloud-init. Default: true.'),
    nameservers: z.array(ip).describe('DNS servers, in order of preference. `[]`: those of DHCP or cloud-init.'),
    timeServers: z
      .array(text)
      .default(DEFAULT_TIME_SERVERS)
      .describe('NTP servers, as names or addresses. `[]`: those of DHCP, or else that of Talos.'),
    podSubnets: oneSubnet.default(['10.42.0.0/16']).describe('Addresses of pods.'),
    serviceSubnets: oneSubnet.default(['10.43.0.0/16']).describe('Addresses of services.'),
    ipv6: dualStack
      .optional()
      .describe('IPv6 in addition to IPv4. Set it before the first build: Kubernetes keeps its networks.'),
    cni: oneOf('flannel', 'cilium', 'none')
      .default('flannel')
      .describe(
        'Pod network. `cilium`: the first build installs it (prox-ops:cilium). `none`: you install one. Both run without kube-proxy.',
      ),
    allowSchedulingOnControlPlanes: flag
      .optional()
      .describe('Whether control planes run ordinary pods. Default: only in a cluster without workers.'),
  })
  .describe('The cluster as a whole.');

export const networks = z
  .record(
    dnsLabel,
    z.strictObject({
      vlan: vlanId.optional().describe('VLAN tag. Default: untagged.'),
      bridge: bridge.optional().describe('Bridge or SDN network. Default: the trunkBridge of the node.'),
      mtu: mtu.optional().describe('MTU of the NICs.'),
      subnet: cidr.describe('Network in CIDR notation.'),
    }),
  )
  .default({})
  .describe(
    'Further networks, by name. A node has a NIC on each network that it has an address on, in the order of their VLANs. Untagged ones follow, by name.',
  );

export const addons = z
  .strictObject({
    driverAccess: flag
      .default(true)
      .describe('Namespace and least-privilege RBAC for running the driver inside the cluster.'),
    nvidiaRuntimeClass: flag
      .optional()
      .describe('RuntimeClass `nvidia` for pods with a GPU. Default: when a node has an NVIDIA GPU.'),
    linstorHostDevices: z
      .array(device)
      .default([])
      .describe('Host devices that Piraeus satellites keep (`source.hostDevices`).'),
  })
  .describe('Objects in Kubernetes that the cluster needs before Flux takes over.');
