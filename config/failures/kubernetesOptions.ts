import {
  listedPatch,
  optionText,
  refusedOptions,
  refusesText,
  type RefusedOption,
} from '@prox-ops/operations/preflight/rules/versions/kubernetesOptions';
import { readsNewForm } from '@prox-ops/operations/talosForm/newParts';
import { hasFamily } from '@prox-ops/operations/talosForm/places';
import semver from 'semver';
import { withoutDecrypted } from '../reading/sops';
import { mapping, textsIn, listOf, valueAt } from '../reading/values';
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

const MASK = 'node-cidr-mask-size';

/** Flags of the control plane that worked up to Talos 1.13, and collide with those that Talos 1.14 sets. */
export function* collidingFlags({ node, documents, setting, placeOf }: PatchedMachine): Generator<Problem> {
  const { talos } = node.release;
  if (node.role !== 'controlplane' || !readsNewForm(talos)) return;
  const failure = (section: string, flag: string, component: string, why: string, remedy: string): Problem =>
    new Problem(
      placeOf(`"${flag}"`, section),
      `flags that ${component} can have with Talos ${talos}`,
      `flag --${flag}`,
      (nodes) => `${component} would not start on ${nodes} with Talos ${talos}, because ${why}.`,
      { certain: 'always', remedy },
    );

  const hasAuthentication = documents.some(({ kind }) => /^Kube(APIServer|Authentication)Config$/.test(String(kind)));
  const denied = {
    'tls-min-version': 'Remove it. The API server then accepts only TLS 1.3.',
    ...(hasAuthentication && {
      'authentication-config': 'Move the content of its file to a KubeAuthenticationConfig.',
    }),
  };
  for (const [flag, remedy] of Object.entries(denied))
    if (flag in mapping(setting('cluster.apiServer.extraArgs')))
      yield failure('cluster.apiServer', flag, 'kube-apiserver', `Talos denies the flag --${flag}`, remedy);

  const flags = mapping(setting('cluster.controllerManager.extraArgs'));
  // Only the controller that gives nodes their pod subnets reads the masks.
  const allocates =
    setting('machine.controlPlane.controllerManager.disabled') !== true &&
    String(flags['allocate-node-cidrs']) !== 'false' &&
    !/(^|,)-node-?ipam/.test(String(flags['controllers']));
  if (!allocates || !(MASK in flags)) return;
  const ofFamily = `${MASK}-ipv${hasFamily(setting('cluster.network.podSubnets'), 4) ? 4 : 6}`;
  const why = `Talos sets --${ofFamily}, which is refused next to the flag --${MASK}`;
  const remedy = `Rename the flag to ${ofFamily}, and keep its value.`;
  yield failure('cluster.controllerManager', MASK, 'kube-controller-manager', why, remedy);
}

/** The core, and kube-proxy's default scheduler. */
const MODULES = ['ip_vs', 'ip_vs_rr'];

/** Talos has moved IPVS into modules after 1.14.0-rc.1. The first release without it is not known, so this only warns. */
export function ipvsWithoutModules({ node: { release }, setting, placeOf }: PatchedMachine): Problem[] {
  const mode = setting('cluster.proxy.extraArgs.proxy-mode') ?? setting('cluster.proxy.mode');
  if (mode !== 'ipvs' || setting('cluster.proxy.disabled') === true || semver.lt(release.talos, '1.14.0')) return [];
  if (listOf(setting('machine.kernel.modules')).some((module) => valueAt(module, ['name']) === 'ip_vs')) return [];
  const message = (nodes: string): string =>
    `Services may not work on ${nodes} with Talos ${release.talos}, because kube-proxy uses IPVS, which newer releases of Talos do not load.`;
  const remedy = `Use the mode nftables, or add ${MODULES.join(' and ')} to machine.kernel.modules of all nodes.`;
  return [new Problem(placeOf('ipvs'), 'the module ip_vs', 'none', message, { remedy })];
}
