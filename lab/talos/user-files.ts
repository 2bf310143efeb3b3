import { posix } from 'node:path';
import type { MachineConfiguration } from './configuration.js';
import { atLeast } from './factory/version.js';

const CRI_PART = '/etc/cri/conf.d/20-customization.part';
/** The files of Talos' own /etc that the lab knows. */
const IN_ETC = [
  ...['hosts', 'resolv.conf', 'os-release', 'machine-id', 'localtime', 'nfsmount.conf', 'lvm/lvm.conf'],
  ...['containerd/config.toml', 'cri/containerd.toml', 'cri/conf.d/00-base.part', 'cri/conf.d/cri.toml'],
  ...['ssl/certs/ca-certificates', 'ssl/certs/ca-certificates.crt', 'iscsi/initiatorname.iscsi', 'nvme/hostnqn'],
].map((name) => `/etc/${name}`);

/**
 * Talos' task writeUserFiles, which ends the boot if it fails.
 * @param inVar the files that earlier boots have written. @returns its errors, and those files afterwards.
 */
export function writeUserFiles(
  { v1alpha1 }: MachineConfiguration,
  version: string,
  inVar: readonly string[],
): { errors: string[]; inVar: string[] } {
  const present = new Set([...IN_ETC, ...inVar]);
  const errors: string[] = [];
  for (const { op, path } of v1alpha1.machine?.files ?? []) {
    const mayBeNew = isInVar(path) || path === CRI_PART || posix.dirname(path) === '/etc/kubernetes/manifests';
    if (!['create', 'overwrite', 'append'].includes(op)) errors.push(`unknown operation for file "${path}": "${op}"`);
    else if (op !== 'create' && !present.has(path)) errors.push(`file must exist: "${path}"`);
    else if (op === 'create' && !mayBeNew) errors.push(`create operation not allowed outside of /var: "${path}"`);
    else if (path === CRI_PART && present.has(path) && !atLeast(version, 1, 14))
      errors.push(`resource for "${path}" already exists`);
    else present.add(path);
  }
  return { errors, inVar: [...present].filter(isInVar) };
}

function isInVar(path: string): boolean {
  return /^\/*var\//.test(path);
}
