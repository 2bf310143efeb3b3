import { readFileSync, writeFileSync } from 'node:fs';
import { parseDocument } from 'yaml';
import { SHORT_WATCH } from '../inventory/project.js';
import { LAB_REGISTRY } from './application.js';
import { GATEWAY, PORTS } from './site.js';

const REGISTRIES = ['registry.k8s.io', 'ghcr.io', 'gcr.io', LAB_REGISTRY];
const MIRROR = `http://${GATEWAY}:${PORTS.registry}`;

/** No internet, and no control groups with limits. */
const CLUSTER = {
  machine: {
    time: { disabled: true },
    kubelet: {
      extraConfig: {
        cgroupsPerQOS: false,
        enforceNodeAllocatable: ['none'],
        featureGates: { KubeletInUserNamespace: true },
      },
    },
  },
  cluster: { discovery: { enabled: false } },
};
/** The kernel has one size of the connection table for all namespaces. */
const CONTROL_PLANE = { cluster: { proxy: { extraArgs: { 'conntrack-max-per-core': '0' } } } };

/** Adds the settings to a stack file that Talos needs in the lab's namespaces, and short watch times. */
export function addLabSettings(stackFile: string): void {
  const document = parseDocument(readFileSync(stackFile, 'utf8'));
  const talos = ['config', 'prox-ops:talos'];
  for (const registry of REGISTRIES) document.setIn([...talos, 'registryMirrors', registry], [MIRROR]);
  for (const [kind, patch] of Object.entries({ cluster: CLUSTER, controlplane: CONTROL_PLANE })) {
    const path = [...talos, 'patches', kind];
    if (document.hasIn(path)) document.addIn(path, patch);
    else document.setIn(path, [patch]);
  }
  for (const [key, value] of Object.entries(SHORT_WATCH)) document.setIn(['config', 'prox-ops:rollout', key], value);
  writeFileSync(stackFile, document.toString({ lineWidth: 0 }));
}

/** The same settings as patches for talosctl. */
export function labPatches(role: 'controlplane' | 'worker'): object[] {
  const mirrors = Object.fromEntries(REGISTRIES.map((registry) => [registry, { endpoints: [MIRROR] }]));
  return [{ machine: { registries: { mirrors } } }, CLUSTER, ...(role === 'controlplane' ? [CONTROL_PLANE] : [])];
}
