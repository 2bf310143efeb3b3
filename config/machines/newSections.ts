import { newParts } from '@prox-ops/operations/talosForm/newParts';
import { DEFAULT_AUTHORIZERS, DISCOVERY, FLANNEL_DEFAULTS, FORMS } from '@prox-ops/operations/talosForm/places';
import { listOf, mapping, valueAt, withValueAt, type Mapping } from '../reading/values';

/** Removes a value from the main document, and returns it. */
type Take = (path: string) => unknown;

/** As `talosctl gen config` writes it. The API server of the new form does not start without one. */
const AUTHENTICATION = {
  anonymous: { conditions: [{ path: '/livez' }, { path: '/readyz' }, { path: '/healthz' }], enabled: true },
  jwt: [],
};

/** A document with the fields that have the same value in both forms. */
function moved(kind: string, take: Take): Mapping {
  const fields = Object.entries(FORMS[kind]?.fields ?? {}).flatMap(([field, place]) =>
    typeof place === 'string' ? [[field, take(place)] as const] : [],
  );
  return { kind, ...Object.fromEntries(fields) };
}

const pem = (base64: unknown): string => Buffer.from(String(base64), 'base64').toString();

function apiServer(take: Take): Mapping[] {
  const each = (kind: string, entries: unknown[]): Mapping[] => entries.map((one) => ({ kind, ...mapping(one) }));
  const authorizers = listOf(take('cluster.apiServer.authorizationConfig'));
  for (const [index, usual] of DEFAULT_AUTHORIZERS.entries())
    if (!authorizers.some((one) => mapping(one)['type'] === usual.type)) authorizers.splice(index, 0, usual);
  take('cluster.apiServer.disablePodSecurityPolicy');
  return [
    moved('KubeAPIServerConfig', take),
    ...[moved('KubeAuditPolicyConfig', take)].filter(({ configuration }) => configuration !== undefined),
    ...each('KubeAdmissionControlConfig', listOf(take('cluster.apiServer.admissionControl'))),
    ...each('KubeAuthorizerConfig', authorizers),
    { kind: 'KubeAuthenticationConfig', configuration: AUTHENTICATION },
  ];
}

function serviceAccount(take: Take, main: unknown): Mapping[] {
  take('cluster.apiServer.extraArgs.api-audiences');
  const issuerURL =
    take('cluster.apiServer.extraArgs.service-account-issuer') ??
    valueAt(main, ['cluster', 'controlPlane', 'endpoint']);
  return [
    { kind: 'KubeServiceAccountConfig', issuer: { privateKey: pem(take('cluster.serviceAccount.key')), issuerURL } },
  ];
}

function etcd(take: Take): Mapping[] {
  const { crt, key } = mapping(take('cluster.etcd.ca'));
  const issuingCA = { cert: pem(crt), key: pem(key) };
  return crt === undefined ? [] : [{ kind: 'EtcdCAConfig', issuingCA }, moved('EtcdMemberConfig', take)];
}

/** @param section has the component's `disabled`. */
const component =
  (kind: string, section: string) =>
  (take: Take): Mapping[] => [{ ...moved(kind, take), enabled: take(`${section}.disabled`) !== true }];

/** By the kind that needs them: the documents that take the place of a section of the main document. */
const SECTIONS: Record<string, (take: Take, main: unknown) => Mapping[]> = {
  KubeServiceAccountConfig: serviceAccount,
  KubeAPIServerConfig: apiServer,
  KubeAuthenticationConfig: apiServer,
  KubeProxyConfig: component('KubeProxyConfig', 'cluster.proxy'),
  KubeCoreDNSConfig: component('KubeCoreDNSConfig', 'cluster.coreDNS'),
  KubeSchedulerConfig: component('KubeSchedulerConfig', 'machine.controlPlane.scheduler'),
  KubeControllerManagerConfig: component('KubeControllerManagerConfig', 'machine.controlPlane.controllerManager'),
  EtcdCAConfig: etcd,
  EtcdMemberConfig: etcd,
  KubeFlannelCNIConfig: (take) => {
    take('cluster.network.cni.name');
    return [moved('KubeNetworkConfig', take), { ...moved('KubeFlannelCNIConfig', take), ...FLANNEL_DEFAULTS }];
  },
  KubePrismConfig: (take) => [{ kind: 'KubePrismConfig', port: mapping(take('machine.features.kubePrism'))['port'] }],
  KubeAggregatorCAConfig: (take) => {
    const { crt, key } = mapping(take('cluster.aggregatorCA'));
    return [{ kind: 'KubeAggregatorCAConfig', issuingCA: { cert: pem(crt), key: pem(key) } }];
  },
  KubeEtcdEncryptionConfig: (take) => {
    for (const cipher of ['secretbox', 'aescbc']) take(`cluster.${cipher}EncryptionSecret`);
    return [];
  },
  DiscoveryServiceConfig: (take) => {
    const discovery = take('cluster.discovery');
    const endpoint = valueAt(discovery, ['registries', 'service', 'endpoint']) ?? DISCOVERY;
    return mapping(discovery)['enabled'] === true
      ? [{ kind: 'DiscoveryServiceConfig', name: 'default', endpoint }]
      : [];
  },
};

/** Talos refuses a new document next to the section of the main one that it replaces, so that moves into documents. */
export function withoutConflicts([first = {}, ...others]: Mapping[]): Mapping[] {
  let main: unknown = first;
  const take: Take = (name) => {
    const path = name.split('.');
    const value = valueAt(main, path);
    // Talos also refuses an empty section.
    for (let end = path.length; end === path.length || (end > 1 && isBare(valueAt(main, path.slice(0, end)))); end--)
      if (valueAt(main, path.slice(0, end)) !== undefined) main = withValueAt(main, path.slice(0, end), undefined);
    return value;
  };
  const hasFlannel = valueAt(main, ['cluster', 'network', 'cni', 'name']) === 'flannel';
  const wanted = withHostDns(others, first, take).filter(({ kind }) => hasFlannel || kind !== 'KubeFlannelCNIConfig');
  const due = Object.entries(SECTIONS).filter(([needed]) => wanted.some(({ kind }) => kind === needed));
  const sections = [...new Set(due.map(([, section]) => section))].flatMap((section) => section(take, main));
  const sameAs = (one: Mapping) => (other: Mapping) => one['kind'] === other['kind'] && one['name'] === other['name'];
  return [
    mapping(main),
    ...sections.map((section) => ({ apiVersion: 'v1alpha1', ...section, ...wanted.find(sameAs(section)) })),
    ...wanted.filter((one) => !sections.some(sameAs(one))),
  ];
}

/** Only a ResolverConfig has the newer fields of host DNS, like `logLevel`. */
function withHostDns(documents: Mapping[], main: Mapping, take: Take): Mapping[] {
  if (!newParts(main).some(({ setting }) => setting.startsWith('machine.features.hostDNS.'))) return documents;
  const resolver = documents.find(({ kind }) => kind === 'ResolverConfig');
  // Talos refuses that document next to these, too.
  const [nameservers, domains, disableDefault] = ['nameservers', 'searchDomains', 'disableSearchDomain'].map((name) =>
    take(`machine.network.${name}`),
  );
  const older = {
    ...(nameservers !== undefined && { nameservers: listOf(nameservers).map((address) => ({ address })) }),
    ...((domains ?? disableDefault) !== undefined && { searchDomains: { domains, disableDefault } }),
  };
  const hostDNS = take('machine.features.hostDNS');
  const whole = { apiVersion: 'v1alpha1', kind: 'ResolverConfig', ...older, ...resolver, hostDNS };
  return [...documents.filter((one) => one !== resolver), whole];
}

function isBare(section: unknown): boolean {
  return Object.values(mapping(section)).every((value) => Array.isArray(value) && value.length === 0);
}
