/** The names in github.com/siderolabs/extensions. Their manifests name a maker or a contributor as the author. */
const OFFICIAL =
  `amazon-ena amd-ucode amdgpu binfmt-misc bird2 bnx2-bnx2x btrfs chelsio-drivers chelsio-firmware cloudflared crun
  ctr drbd dvb-cx23885 dvb-m88ds3103 ecr-credential-provider fuse3 gasket-driver glibc gvisor gvisor-debug hailort
  i915 intel-ice-firmware intel-npu intel-ucode iscsi-tools kata-containers lldpd mdadm mei metal-agent nebula
  netbird newt nfs-utils nfsd nut-client nvme-cli qemu-guest-agent qlogic-firmware realtek-firmware soci-snapshotter
  spin stargz-snapshotter tailscale tenstorrent thunderbolt uinput usb-modem-drivers util-linux-tools
  v4l-uvc-drivers vmtoolsd-guest-agent wasmedge xe xen-guest-agent youki zerotier zfs`.split(/\s+/);

/** For an image that has no schematic, which would say so. */
export function isOfficialExtension(name: string, author: string): boolean {
  return author.includes('Sidero') || OFFICIAL.includes(name) || /^(nonfree-kmod-)?nvidia[\w-]*$/.test(name);
}
