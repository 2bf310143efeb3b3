import { readFileSync, writeFileSync } from 'node:fs';
import { parseDocument } from 'yaml';
import { SHORT_WATCH } from '../inventory/project.js';
import { LAB_REGISTRY } from './application.js';
import { GATEWAY, PORTS } from './site.js';

const REGISTRIES = ['registry.k8s.io', 'ghcr.io', 'gcr.io', LAB_REGISTRY];
const MIRROR = `http://${GATEWAY}:${PORTS.registry}`;

const KUBELET = {
  cgroupsPerQOS: false,
  enforceNodeAllocatable: ['none'],
  featureGates: { KubeletInUserNamespace: true },
};

/** No internet, and no control groups with limits: in the form of Talos 1.13, and in that of later releases. */
const MAIN_DOCUMENT = [
  {
    machine: { time: { disabled: true }, kubelet: { extraConfig: KUBELET } },
    cluster: { discovery: { enabled: false } },
  },
];
const DOCUMENTS = [
  talosDocument('TimeSyncConfig', { enabled: false }),
  talosDocument('KubeletConfig', { config: KUBELET }),
  talosDocument('DiscoveryServiceConfig', { name: 'default', $patch: 'delete' }),
];

export function talosDocument(kind: string, fields: object): object {
  return { apiVersion: 'v1alpha1', kind, ...fields };
}

/** Adds the settings to a stack file that Talos needs in the lab's namespaces, and short watch times. */
export function addLabSettings(stackFile: string): void {
  const document = parseDocument(readFileSync(stackFile, 'utf8'));
  const talos = ['config', 'prox-ops:talos'];
  for (const registry of REGISTRIES) document.setIn([...talos, 'registryMirrors', registry], [MIRROR]);
  const path = [...talos, 'patches', 'cluster'];
  if (!document.hasIn(path)) document.setIn(path, document.createNode([]));
  for (const patch of document.getIn([...talos, 'contract']) === 'v1.13' ? MAIN_DOCUMENT : DOCUMENTS)
    document.addIn(path, patch);
  for (const [key, value] of Object.entries(SHORT_WATCH)) document.setIn(['config', 'prox-ops:rollout', key], value);
  writeFileSync(stackFile, document.toString({ lineWidth: 0 }));
}

/** The same settings as patches for the newest talosctl. */
export function labPatches(): object[] {
  const mirror = (name: string): object =>
    talosDocument('RegistryMirrorConfig', { name, endpoints: [{ url: MIRROR }] });
  return [...REGISTRIES.map(mirror), ...DOCUMENTS];
}
