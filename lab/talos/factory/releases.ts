/** Latest patch of each minor release in the lab's image factory. */
const NEWEST: Record<string, number> = {
  '1.9': 9,
  '1.10': 12,
  '1.11': 12,
  '1.12': 15,
  '1.13': 15,
  '1.14': 9,
  '1.15': 1,
};

const RELEASED = Object.entries(NEWEST).flatMap(([minor, newest]) =>
  Array.from({ length: newest + 1 }, (_, patch) => `v${minor}.${patch}`),
);

export function knownVersions(): string[] {
  return RELEASED;
}

export function isKnownVersion(version: string): boolean {
  return knownVersions().includes(version);
}

/** The official extensions with their versions. TALOS in a version is replaced by the Talos version. */
const EXTENSIONS: Record<string, string> = {
  'siderolabs/amd-ucode': '20251125',
  'siderolabs/amdgpu': '20251125',
  'siderolabs/binfmt-misc': 'TALOS',
  'siderolabs/bird2': '2.17.1',
  'siderolabs/btrfs': 'TALOS',
  'siderolabs/crun': '1.25',
  'siderolabs/ctr': 'v2.1.5',
  'siderolabs/drbd': '9.3.5-TALOS',
  'siderolabs/gasket-driver': '97aeba5-TALOS',
  'siderolabs/glibc': '2.42',
  'siderolabs/gvisor': '20251117.0',
  'siderolabs/i915': '20251125-TALOS',
  'siderolabs/intel-ucode': '20251111',
  'siderolabs/iscsi-tools': 'v0.2.0',
  'siderolabs/kata-containers': '3.23.0',
  'siderolabs/mdadm': 'v4.4',
  'siderolabs/mei': 'TALOS',
  'siderolabs/nfsd': 'TALOS',
  'siderolabs/nonfree-kmod-nvidia-lts': '570.195.03-TALOS',
  'siderolabs/nonfree-kmod-nvidia-production': '595.112.13-TALOS',
  'siderolabs/nut-client': '2.8.4',
  'siderolabs/nvidia-container-toolkit-lts': '570.195.03-v1.18.0',
  'siderolabs/nvidia-container-toolkit-production': '595.112.13-v1.19.1',
  'siderolabs/nvidia-open-gpu-kernel-modules-lts': '570.195.03-TALOS',
  'siderolabs/nvme-cli': 'v2.14',
  'siderolabs/qemu-guest-agent': '11.1.4',
  'siderolabs/realtek-firmware': '20251125',
  'siderolabs/spin': 'v0.22.0',
  'siderolabs/stargz-snapshotter': 'v0.18.1',
  'siderolabs/tailscale': '1.90.8',
  'siderolabs/thunderbolt': 'TALOS',
  'siderolabs/util-linux-tools': '2.41.2',
  'siderolabs/xe': '20251125-TALOS',
  'siderolabs/zfs': '2.3.4-TALOS',
};

export const OFFICIAL_EXTENSIONS = Object.keys(EXTENSIONS);

/** Version of an extension for a Talos version; undefined when the extension does not exist. */
export function extensionVersion(name: string, talos: string): string | undefined {
  return EXTENSIONS[name]?.replace('TALOS', talos);
}
