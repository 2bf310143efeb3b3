import { readEntry } from '../addOns/bootstrap';
import { listOf, textsIn, valueAt, type Mapping } from '../reading/values';
import { Problem } from '../problem';
import type { PatchedMachine } from './machine';

/**
 * With BPF host routing, CoreDNS does not reach the resolver of Talos. The files only describe the first Cilium, so the
 * settings of a running one count instead. @returns the rule, after reading the files once.
 */
export function masqueradingRule(
  machines: PatchedMachine[],
  directory: string,
  values: Mapping | undefined,
  running?: object,
): (machine: PatchedMachine) => Problem[] {
  const controlPlane = machines.find(({ node }) => node.role === 'controlplane');
  const at = inValues(values) ? ['cilium', 'values'] : controlPlane && otherPlace(controlPlane, directory, running);
  if (!at) return () => [];
  // Only a warning: Talos' guide reports it for Cilium 1.16, and clusters with later releases and socketLB are known to work.
  const failure = new Problem(
    at,
    'bpf.hostLegacyRouting: true, or forwardKubeDNSToHost: false',
    'bpf.masquerade: true',
    (nodes) =>
      `Pods may resolve no outside name, because Cilium's bpf.masquerade can keep CoreDNS from the resolver of Talos on ${nodes}.`,
    {
      remedy:
        'Set bpf.hostLegacyRouting: true for Cilium, or machine.features.hostDNS.forwardKubeDNSToHost: false in a patch.',
    },
  );
  return ({ setting }) => (setting('machine.features.hostDNS.forwardKubeDNSToHost') === true ? [failure] : []);
}

/** Where BPF host routing is turned on, other than in the values of `prox-ops:cilium`. */
function otherPlace(
  { config, setting, placeOf }: PatchedMachine,
  directory: string,
  running?: object,
): PropertyKey[] | undefined {
  if (running) return inManifest(JSON.stringify(running)) ? placeOf('forwardKubeDNSToHost') : undefined;
  const index = (config.bootstrap ?? []).findIndex((entry, position) => {
    if (entry.chart?.includes('cilium') === false) return false;
    const { values, objects } = readEntry(entry, position, directory);
    return inValues(values) || inManifest(JSON.stringify(objects));
  });
  if (index >= 0) return ['bootstrap', index];
  const inline = listOf(setting('cluster.inlineManifests')).map((manifest) => valueAt(manifest, ['contents']));
  return textsIn(inline).some(inManifest) ? placeOf('enable-bpf-masquerade') : undefined;
}

/** Cilium falls back to the legacy routing while kube-proxy runs. */
function inValues(values: unknown): boolean {
  const isOn = (...path: string[]): boolean => String(valueAt(values, path)) === 'true';
  return isOn('bpf', 'masquerade') && isOn('kubeProxyReplacement') && !isOn('bpf', 'hostLegacyRouting');
}

/** The same in the ConfigMap cilium-config, as YAML or JSON. */
function inManifest(text: string): boolean {
  const isOn = (key: string): boolean => new RegExp(`(^ *|[{,] *)"?${key}"?: *['"]true`, 'm').test(text);
  return isOn('enable-bpf-masquerade') && isOn('kube-proxy-replacement') && !isOn('enable-host-legacy-routing');
}
