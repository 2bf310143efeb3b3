import {
  listedPatch,
  optionText,
  refusedOptions,
  refusesText,
  type RefusedOption,
} from '@prox-ops/operations/preflight/rules/versions/kubernetesOptions';
import { withoutDecrypted } from '../reading/sops';
import { mapping, textsIn } from '../reading/values';
import { Problem } from '../problem';
import type { PatchedMachine } from './machine';

/** Each component, its section of the machine configuration, and the setting that turns it off. */
const COMPONENTS: [name: string, section: string, disabled?: string][] = [
  ['kubelet', 'machine.kubelet'],
  ['kube-apiserver', 'cluster.apiServer'],
  ['kube-controller-manager', 'cluster.controllerManager', 'machine.controlPlane.controllerManager.disabled'],
  ['kube-scheduler', 'cluster.scheduler', 'machine.controlPlane.scheduler.disabled'],
  ['kube-proxy', 'cluster.proxy', 'cluster.proxy.disabled'],
];

/** Flags, feature gates, admission plugins and APIs with which a component of the node does not start. */
export function missingOptions(machine: PatchedMachine): Problem[] {
  return componentsOf(machine).flatMap(([name, section]) => ofComponent(name, section, machine));
}

/** Talos converts the kubelet's settings only on the node, and makes no number of a text. */
export function quotedKubeletSettings({ setting, placeOf }: PatchedMachine): Problem[] {
  const fields = Object.entries(mapping(setting('machine.kubelet.extraConfig')));
  return fields
    .filter(([field, value]) => typeof value === 'string' && refusesText(field))
    .map(
      ([field]) =>
        new Problem(
          placeOf(`"${field}"`, 'machine.kubelet.extraConfig'),
          `a number, true or false for ${field}`,
          'text',
          (nodes) => `The kubelet would not start on ${nodes}, because its setting ${field} is text.`,
          { certain: 'always', remedy: 'Write a number, true or false, without quotes.' },
        ),
    );
}

/** Components that a patch keeps at another version than that of the release. */
export function* pinnedImages(machine: PatchedMachine): Generator<Problem> {
  const { kubernetes } = machine.node.release;
  for (const [name, section] of componentsOf(machine)) {
    const version = versionOf(section, machine);
    if (version === undefined || version === kubernetes.split('-')[0]) continue;
    yield new Problem(
      machine.placeOf(version, `${section}.image`),
      `an image of ${name} ${kubernetes}`,
      version,
      (nodes) =>
        `${name} would run ${version} on ${nodes}, although the release has ${kubernetes}, because a patch sets ${section}.image.`,
      { remedy: 'Remove the image from the patch, so that it follows the release.' },
    );
  }
}

function componentsOf({ node, setting }: PatchedMachine): typeof COMPONENTS {
  const ofRole = COMPONENTS.filter(([name]) => name === 'kubelet' || node.role === 'controlplane');
  return ofRole.filter(([, , disabled]) => disabled === undefined || setting(disabled) !== true);
}

/** The version in the image that a patch has set. */
function versionOf(section: string, { setting }: PatchedMachine): string | undefined {
  return /:(v1\.\d+\.\d+)/.exec(String(setting(`${section}.image`)))?.[1];
}

function ofComponent(name: string, section: string, machine: PatchedMachine): Problem[] {
  const flags = flagsOf(section, machine);
  if (flags.size === 0) return [];
  const release = versionOf(section, machine) ?? machine.node.release.kubernetes;
  const [, minor = 0, patch = 0] = release.split(/[.-]/).map(Number);
  const listed = listedPatch(minor);
  const refused = refusedOptions({ name, flags }, minor).map((option): Problem => {
    const isCertain = isCertainlyRefused(option, patch > (listed ?? 0));
    const found = optionText({ ...option, name: withoutDecrypted(option.name) });
    const [why, remedy] = explained(option, found);
    // A control plane configures the kube-proxy of every node.
    const where = (nodes: string): string => (name === 'kube-proxy' ? 'any node' : nodes);
    return new Problem(
      machine.placeOf(option.name, section),
      `settings that ${name} ${release} has`,
      found,
      (nodes) =>
        `${name} ${release} would ${isCertain ? '' : 'probably '}not start on ${where(nodes)}, because ${why}.`,
      { certain: isCertain ? 'always' : 'never', remedy },
    );
  });
  return listed === undefined ? [...refused, unchecked(name, release, machine.placeOf('extra', section))] : refused;
}

/** A patch release that is newer than our lists can add a gate, and a library can register a flag that they lack. */
function isCertainlyRefused({ kind, why }: RefusedOption, isNewer: boolean): boolean {
  if (why === 'removed' || why === 'locked') return true;
  return kind === 'flag' ? why !== 'unknown' : !isNewer;
}

function explained({ kind, why, since, lockedTo }: RefusedOption, option: string): [why: string, remedy: string] {
  const removal = kind === 'API' ? 'Remove it, or name a version that this release has.' : 'Remove it.';
  if (why === 'removed') return [`Kubernetes v1.${since} has removed the ${option}`, removal];
  if (why === 'locked') return [`the ${option} is locked to ${lockedTo} in this release`, 'Remove it.'];
  if (why === 'unknown') return [`it has no ${option}`, 'Correct the name, or remove it.'];
  return [`the ${option} is new in Kubernetes v1.${since}`, 'Remove it until the cluster runs that release.'];
}

/** With the gates of the kubelet's configuration file, over which those of the flag win. */
export function flagsOf(section: string, { setting }: PatchedMachine): Map<string, string> {
  const args = Object.entries(mapping(setting(`${section}.extraArgs`)));
  // Kubernetes reads _ in the name of a flag as -.
  const flags = new Map(args.map(([flag, value]) => [flag.replaceAll('_', '-'), textsIn([value].flat()).join()]));
  const gates = Object.entries(mapping(setting(`${section}.extraConfig.featureGates`)));
  const ofFile = gates.map(([gate, value]) => `${gate}=${String(value)}`);
  return gates.length === 0 ? flags : flags.set('feature-gates', [...ofFile, flags.get('feature-gates')].join());
}

/** The entries of a flag like `a=1,b=2`. */
export function pairsIn(flag = ''): Map<string, string> {
  const pairs = flag.split(',').map((pair) => pair.split('=').map((part) => part.trim()));
  return new Map(pairs.map(([key = '', value = '']) => [key, value]));
}

function unchecked(name: string, release: string, at: PropertyKey[]): Problem {
  return new Problem(
    at,
    `a release of ${name} whose flags prox-ops knows`,
    release,
    (nodes) =>
      `The flags and feature gates of ${name} on ${nodes} were not fully checked, because prox-ops has no list for ${release}.`,
    { remedy: 'Compare them with the changelog of Kubernetes.' },
  );
}
