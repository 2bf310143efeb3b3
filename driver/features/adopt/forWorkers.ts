import { labelProblems } from '../../../config/nodes/labels';
import type { ValueChange } from '@prox-ops/operations/talosForm/valueChanges';

/* What the first worker of a cluster gets from its control planes. */

const OF_CONTROL_PLANES = [
  /^cluster\.(?!discovery\.|acceptedCAs$|network\.dnsDomain$)/,
  /^machine\.(controlPlane|pods|nodeLabels|nodeTaints|features\.kubernetesTalosAPIAccess)\b/,
  /^(machine\.kubelet|KubeletConfig)\..*\.(register-with-taints|registerWithTaints)$/,
  /^(Kube(?!Span|let|Prism|Credential|NetworkConfig\.dnsDomain|NodeConfig\.(?!labels|taints))|Etcd|VolumeConfig\/ETCD\b)/,
];

export function isOfVip({ name }: ValueChange): boolean {
  return /^\w+VIPConfig\b|^machine\.network\.interfaces\..*\.vip\./.test(name);
}

export function fitsWorker(change: ValueChange): boolean {
  // The VIP of a VLAN is within the list of VLANs.
  const hasVip = isOfVip(change) || JSON.stringify(change.live ?? '').includes('"vip":');
  return !hasVip && !OF_CONTROL_PLANES.some((setting) => setting.test(change.name));
}

export function labelFitsWorker(key: string, value: unknown): boolean {
  const namesRole = /control-?plane|master|exclude-from-external/i.test(`${key} ${String(value)}`);
  return !namesRole && labelProblems([], 'worker', key, '').length === 0;
}
