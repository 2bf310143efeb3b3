import { createHash } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import { parseAllDocuments, stringify } from 'yaml';
import type { MachineConfiguration } from './configuration.js';

/** Fields of the v1alpha1 document that a running machine can apply. All others need a reboot. */
const IMMEDIATE = {
  document: ['debug', 'cluster'],
  machine: [
    'ca',
    'acceptedCAs',
    'time',
    'certSANs',
    'install',
    'network',
    'sysfs',
    'sysctls',
    'logging',
    'controlPlane',
    'kubelet',
    'kernel',
    'registries',
    'pods',
    'seccompProfiles',
    'nodeAnnotations',
    'nodeLabels',
    'nodeTaints',
  ],
  features: ['kubernetesTalosAPIAccess', 'kubePrism', 'hostDNS', 'imageCache', 'nodeAddressSortAlgorithm'],
};

/** Why a change needs a reboot; undefined when it does not. */
export function whyReboot(current: MachineConfiguration, next: MachineConfiguration): string | undefined {
  const [before, after] = [rebootPart(current), rebootPart(next)];
  if (isDeepStrictEqual(before, after)) return undefined;
  const diff = lineDiff(stringify(before), stringify(after));
  return `this config change can't be applied in immediate mode\ndiff:\n${diff}`;
}

/** Settings that cannot hurt a running machine. A worker's taints are a setting of its kubelet. */
const HARMLESS =
  /^(\.machine\.(node(Labels|Annotations|Taints)|install|kubelet\.extraConfig\.registerWithTaints)|KubeNodeConfig\.(labels|annotations|taints)|KubeletConfig\.config\.registerWithTaints|UnattendedInstallConfig)$/;

/** Talos has this value also without the key, and `talosctl gen config` leaves it out. */
const DEFAULT_CNI = '.cluster.network.cni.name="flannel"';

/** Differs if any other setting does. Comments, the order of keys and empty sections do not count. */
export function settingsDigest({ text }: MachineConfiguration): string {
  const documents = parseAllDocuments(text)
    .map((document) => document.toJS() as { kind?: string } | null)
    .map((document) => settingsOf(document, document?.kind ?? '').join('\n'));
  return createHash('sha256').update(documents.sort().join('\n')).digest('hex').slice(0, 16);
}

function settingsOf(value: unknown, path: string): string[] {
  if (value === null || HARMLESS.test(path)) return [];
  if (typeof value !== 'object') return [`${path}=${JSON.stringify(value)}`].filter((one) => one !== DEFAULT_CNI);
  return Object.entries(value)
    .flatMap(([key, inner]) => settingsOf(inner, `${path}.${key}`))
    .sort();
}

function rebootPart({ v1alpha1 }: MachineConfiguration): Record<string, unknown> {
  const document = without(v1alpha1 as Record<string, unknown>, IMMEDIATE.document);
  const machine = without((document['machine'] ?? {}) as Record<string, unknown>, IMMEDIATE.machine);
  const features = without((machine['features'] ?? {}) as Record<string, unknown>, IMMEDIATE.features);
  return { ...document, machine: { ...machine, features } };
}

function without(value: Record<string, unknown>, keys: string[]): Record<string, unknown> {
  return Object.fromEntries(Object.entries(value).filter(([key]) => !keys.includes(key)));
}

/** Lines that appear in only one of the texts. */
function lineDiff(before: string, after: string): string {
  const [old, fresh] = [before.split('\n'), after.split('\n')];
  const removed = subtract(old, fresh).map((line) => `-${line}`);
  const added = subtract(fresh, old).map((line) => `+${line}`);
  return [...removed, ...added].join('\n');
}

function subtract(lines: string[], others: string[]): string[] {
  const left = new Map<string, number>();
  for (const line of others) left.set(line, (left.get(line) ?? 0) + 1);
  return lines.filter((line) => {
    const count = left.get(line) ?? 0;
    if (count > 0) left.set(line, count - 1);
    return count === 0;
  });
}
