import semver from 'semver';

/** The first release with an installer image for the `nocloud` platform, which Proxmox VMs use. */
export const OLDEST_TALOS = 'v1.10.0';

/** The newest minor release that prox-ops is tested with. The table below also has the next one, from its pre-releases. */
export const TESTED_TALOS = '1.15';

/**
 * By Talos minor version: the first and last Kubernetes minor version that it supports (Talos' support matrix), and the
 * minor version of its etcd (`DefaultEtcdVersion` in its source).
 */
const TALOS: Record<string, { kubernetes: [number, number]; etcd: string }> = {
  '1.10': { kubernetes: [28, 33], etcd: '3.5' },
  '1.11': { kubernetes: [29, 34], etcd: '3.6' },
  '1.12': { kubernetes: [30, 35], etcd: '3.6' },
  '1.13': { kubernetes: [31, 36], etcd: '3.6' },
  '1.14': { kubernetes: [32, 37], etcd: '3.7' },
  '1.15': { kubernetes: [33, 38], etcd: '3.7' },
  // Kubernetes 1.39 follows when it exists, because the preflight needs the list of its options.
  '1.16': { kubernetes: [34, 38], etcd: '3.7' },
};

/** Like `3.6`. Undefined for an unknown Talos release, which no valid stack file has. */
export function defaultEtcd(talos: string): string | undefined {
  return TALOS[minorOf(talos)]?.etcd;
}

export function minorOf(talos: string): string {
  return `${semver.major(talos)}.${semver.minor(talos)}`;
}

export function isTestedTalos(talos: string): boolean {
  return semver.lte(`${minorOf(talos)}.0`, `${TESTED_TALOS}.0`);
}

/** For a new cluster whose Talos does not support the pinned Kubernetes. Newest first. */
const EARLIER_KUBERNETES = ['v1.37.4', 'v1.36.8'];

/** The newest known Kubernetes that a Talos release supports. If there is none, the pinned one, which the stack file refuses. */
export function kubernetesFor(talos: string, pinned: string): string {
  return [pinned, ...EARLIER_KUBERNETES].find((one) => isSupportedKubernetes(talos, one).ok) ?? pinned;
}

export type CompatibilityVerdict =
  { ok: true } | { ok: false; /** Which of the two. */ wrong: 'talos' | 'kubernetes'; expected: string; found: string };

/** Whether a Talos release supports a Kubernetes version. Both begin with `v`. */
export function isSupportedKubernetes(talos: string, kubernetes: string): CompatibilityVerdict {
  const range = TALOS[minorOf(talos)]?.kubernetes;
  if (!range) {
    const known = Object.keys(TALOS).map((minor) => `v${minor}`);
    const orUpdate = semver.gt(talos, `${known.at(-1)}.0`) ? ', or an update of prox-ops that knows this one' : '';
    const expected = `a Talos release from ${known[0]} to ${known.at(-1)}${orUpdate}`;
    return { ok: false, wrong: 'talos', expected, found: talos };
  }
  const minor = semver.minor(kubernetes);
  if (semver.major(kubernetes) === 1 && minor >= range[0] && minor <= range[1]) return { ok: true };
  const expected = `Kubernetes v1.${range[0]} to v1.${range[1]} with Talos ${talos}`;
  return { ok: false, wrong: 'kubernetes', expected, found: kubernetes };
}
