interface Parts {
  talos?: object;
  /** Keys of its only node, c1. */
  node?: object;
  [section: string]: unknown;
}

/** The sections of a stack file with one control plane. */
export function smallStack({ talos, node, ...sections }: Parts = {}): Record<string, unknown> {
  const size = { cores: 2, memory: 4096, disk: 40 };
  return {
    cluster: { name: 'home', subnet: '192.0.2.0/24', gateway: '192.0.2.1' },
    proxmox: {
      endpoint: 'https://192.0.2.2:8006',
      hosts: [{ name: 'pve', memory: 65536, cores: 16, bridges: ['vmbr0'], storages: ['local', 'local-lvm'] }],
      bridge: 'vmbr0',
      storage: 'local-lvm',
      imageStorage: 'local',
      templateIds: { a: 9000, b: 9010 },
    },
    talos: { extensions: { standard: [] }, ...talos },
    releases: { active: 'a', a: { talos: 'v1.12.4', kubernetes: 'v1.34.1' } },
    roles: { controlplane: size, worker: size },
    nodes: { c1: { role: 'controlplane', vmId: 101, host: 'pve', address: '192.0.2.11', ...node } },
    ...sections,
  };
}

/** An installer of the lab, whose digest repeats one digit. */
export function ownInstaller(digit: string, talos = 'v1.12.4'): string {
  return `registry.example.org/own/frr:${talos}@sha256:${digit.repeat(64)}`;
}

/** A release slot with an own image for the variant standard. */
export function ownRelease(digit: string, { talos = 'v1.12.4', hasDisk = false } = {}): object {
  const disk = { url: `https://images.example.org/own/frr/${talos}/nocloud-amd64.qcow2`, sha256: digit.repeat(64) };
  const standard = { installer: ownInstaller(digit, talos), ...(hasDisk && { disk }) };
  return { talos, kubernetes: 'v1.34.1', images: { standard } };
}
