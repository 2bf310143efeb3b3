import { isDeepStrictEqual } from 'node:util';
import { parseAllDocuments, visit, type Document } from 'yaml';

type Mapping = Record<string, unknown>;

/**
 * Settings that Talos applies without a reboot (`CanApplyImmediate`, v1.13). All others need one, except documents of other
 * kinds than v1alpha1.
 */
export const WITHOUT_REBOOT = {
  document: ['version', 'debug', 'persist', 'cluster'],
  machine: [
    'acceptedCAs',
    'ca',
    'certSANs',
    'controlPlane',
    'install',
    'kernel',
    'kubelet',
    'logging',
    'network',
    'nodeAnnotations',
    'nodeLabels',
    'nodeTaints',
    'pods',
    'registries',
    'seccompProfiles',
    'sysctls',
    'sysfs',
    'time',
  ],
  features: ['hostDNS', 'imageCache', 'kubePrism', 'kubernetesTalosAPIAccess', 'nodeAddressSortAlgorithm'],
};

/** Talos accepts these on a running machine, but reads them only at the next boot. A mistake would wait for a power cut. */
const READ_AT_BOOT = /^(cluster\.etcd|EnvironmentConfig|machine\.network\.interfaces\.addresses)\b/;

/** These have no effect on what a machine runs. */
const HARMLESS =
  /^(version|persist|machine\.(install|nodeAnnotations|nodeLabels|nodeTaints|kubelet\.extraConfig\.registerWithTaints))$/;

/** Settings below `cluster` that no static pod reads. */
const NOT_FOR_PODS =
  /^cluster\.(adminKubeconfig|allowSchedulingOnControlPlanes|coreDNS|discovery|etcd|extraManifests|inlineManifests|proxy)$/;

/** Sections whose keys are compared one by one. */
const SECTIONS = ['', 'machine', 'machine.features', 'machine.kubelet', 'machine.kubelet.extraConfig', 'cluster'];

/** The documents of a machine configuration. They have secrets. */
export function documentsOf(configuration: string): Mapping[] {
  return parseAllDocuments(configuration, { merge: true, logLevel: 'silent' })
    .map((document) => {
      // A machine keeps the text that it was given, and Talos reads 0644 as an octal number.
      visit(document, {
        Scalar: (_, node) => {
          if (typeof node.value === 'number' && /^0[0-7]+$/.test(node.source ?? ''))
            node.value = Number(`0o${node.source}`);
        },
      });
      return document.toJS() as unknown;
    })
    .filter(isMapping);
}

/**
 * Names of the settings that differ between two machine configurations and can hurt the node, like `machine.sysctls` or
 * `UserVolumeConfig data`. The names have no secrets.
 */
export function riskyChanges(before: string, after: string): string[] {
  const [old, next] = [settingsOf(before), settingsOf(after)];
  // This taint evicts running pods.
  const isRisky = (name: string): boolean =>
    !HARMLESS.test(name) || (name === 'machine.nodeTaints' && JSON.stringify([next.get(name)]).includes('NoExecute'));
  const names = [...new Set([...old.keys(), ...next.keys()])];
  const changed = names.filter((name) => !isDeepStrictEqual(old.get(name), next.get(name)) && isRisky(name));
  return losesFirstAddress(old, next) ? [...changed, 'machine.network.interfaces.addresses'] : changed;
}

/**
 * With IPv6 first, the API server, etcd and the pods on the host's network keep the IPv6 address that they started with.
 * A node that gets another IPv4 address is replaced instead.
 */
function losesFirstAddress(old: Map<string, unknown>, next: Map<string, unknown>): boolean {
  if (firstFamily([{ cluster: { network: old.get('cluster.network') } }]) === 4) return false;
  const { interfaces } = (old.get('machine.network') ?? {}) as {
    interfaces?: { addresses?: string[]; routes?: object[]; dhcp?: boolean }[];
  };
  // Patches may list other links before the first NIC, which has the default route.
  const nic = interfaces?.find(({ routes = [], dhcp }) => routes.length > 0 || dhcp === true);
  const address = nic?.addresses?.find((one) => one.includes(':'));
  return address !== undefined && !JSON.stringify([...next.values()]).includes(`"${address.split('/')[0]}/`);
}

/** The IP family that Kubernetes puts first. @param documents of a machine configuration, or its patches in their order. */
export function firstFamily(documents: object[]): 4 | 6 {
  const lists = (documents as { cluster?: { network?: { serviceSubnets?: unknown } } }[]).map(
    ({ cluster }) => cluster?.network?.serviceSubnets,
  );
  const last = lists.findLast((list) => list !== undefined);
  return Array.isArray(last) && String(last[0]).includes(':') ? 6 : 4;
}

/** Why a running cluster cannot get this family first. */
export function otherFamilyText(wanted: 4 | 6): { why: string; remedy: string } {
  return {
    why: `The API servers would not start with IPv${wanted} first, because Kubernetes cannot change the order of IPv4 and IPv6 in a running cluster`,
    remedy: 'restore cluster.ipv6.first and the subnets in the stack file, or build a new cluster with the new order',
  };
}

/** Whether a setting of `riskyChanges` takes effect only when the machine boots. */
export function needsReboot(setting: string): boolean {
  return READ_AT_BOOT.test(setting) || isRefusedWhileRunning(setting);
}

/** Whether Talos may restart the API server of a control plane for a setting of `riskyChanges`. */
export function restartsStaticPods(setting: string): boolean {
  return setting.startsWith('Kube') || (setting.startsWith('cluster.') && !NOT_FOR_PODS.test(setting));
}

/** The part of a change that a running machine accepts: `after`, with the boot settings of `before`. */
export function withoutBootChanges(before: string, after: string): string {
  const refused = riskyChanges(before, after).filter(isRefusedWhileRunning);
  if (refused.length === 0) return after;
  const documents = parseAllDocuments(after);
  const [old, next] = [mainOf(parseAllDocuments(before)), mainOf(documents)];
  for (const path of refused.map((name) => name.split('.'))) {
    if (old?.hasIn(path)) next?.setIn(path, old.getIn(path, true));
    else next?.deleteIn(path);
  }
  return documents.map(String).join('');
}

/** The images of Kubernetes in a machine configuration, with the containerd namespace that Talos runs each in. */
export function kubernetesImages(configuration: string): { image: string; namespace: 'system' | 'cri' }[] {
  const settings = settingsOf(configuration);
  const parts = settings.get('machine.type') === 'worker' ? [] : ['apiServer', 'controllerManager', 'scheduler'];
  const images = [
    [settings.get('machine.kubelet.image'), 'system'] as const,
    ...parts.map((part) => [(settings.get(`cluster.${part}`) as Mapping | undefined)?.['image'], 'cri'] as const),
  ];
  return images.flatMap(([image, namespace]) => (typeof image === 'string' ? [{ image, namespace }] : []));
}

function isRefusedWhileRunning(setting: string): boolean {
  const [section = '', key = '', feature = ''] = setting.split('.');
  if (/^[A-Z]/.test(section)) return false;
  if (section !== 'machine') return !WITHOUT_REBOOT.document.includes(section);
  return key === 'features' ? !WITHOUT_REBOOT.features.includes(feature) : !WITHOUT_REBOOT.machine.includes(key);
}

function mainOf(documents: Document[]): Document | undefined {
  return documents.find((document) => !document.has('kind'));
}

function settingsOf(configuration: string): Map<string, unknown> {
  return new Map(
    documentsOf(configuration).flatMap((document): [string, unknown][] => {
      const { kind, name } = document as { kind?: string; name?: string };
      return kind === undefined ? entriesOf('', document) : [[name === undefined ? kind : `${kind} ${name}`, document]];
    }),
  );
}

function entriesOf(name: string, value: unknown): [string, unknown][] {
  if (!isMapping(value) || !SECTIONS.includes(name)) return isEmpty(value) ? [] : [[name, value]];
  return Object.entries(value).flatMap(([key, part]) => entriesOf(name === '' ? key : `${name}.${key}`, part));
}

function isEmpty(value: unknown): boolean {
  return value === null || (typeof value === 'object' && Object.keys(value).length === 0);
}

function isMapping(value: unknown): value is Mapping {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}
