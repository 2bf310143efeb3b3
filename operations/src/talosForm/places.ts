import { isDeepStrictEqual } from 'node:util';
import { isDeletion, mapping, valueAt, type Mapping } from '../runtime/values.js';

/** Values of the main document, by their paths. */
export type ValuesByPath = Record<string, unknown>;

/** The path of a field in the main document, or the settings for its value. Undefined: this value has no older form. */
export type SettingLocation = string | ((value: unknown) => ValuesByPath | undefined);

/** How the main document says what a kind of Talos 1.14 says. */
export interface Form {
  fields?: Record<string, SettingLocation>;
  /** For a kind whose fields stay together. It also gets a deletion. Undefined: this document has no older form. */
  whole?: (fields: Mapping) => ValuesByPath | undefined;
  /** The fields that `whole` knows. A document with another one has no older form. */
  knows?: string;
  /** What `$patch: delete` of the document sets. Without it, a kind with one field deletes that, and others nothing. */
  deleted?: ValuesByPath;
  /** Its deletion turns its subject off, and leaves the other settings. They have no effect, and existing nodes have them. */
  keepsSettings?: true;
  /** What a control plane starts from, if a patch defines the document again after its deletion. */
  renewed?: ValuesByPath[];
  /** The path of a value whose default has no older form, and so cannot undo an earlier patch. */
  lastOnly?: string[];
  /** Whether only patches make this document. Its deletion then leaves the main document alone. */
  isOwn?: (document: Mapping) => boolean;
  /** The section of the main document that Talos ignores next to it. */
  hides?: string;
  /**
   * It is translated only after all patches: those find it by a name that the older form lacks, or it has keys, which must
   * be recognized as they were encrypted.
   */
  late?: true;
}

export const CONTROL_PLANE = 'node-role.kubernetes.io/control-plane';
export const CONTAINERD_FILE = '/etc/cri/conf.d/20-customization.part';
export const DISCOVERY = 'https://discovery.talos.dev/';
export const DEFAULT_AUTHORIZERS = [
  { name: 'node', type: 'Node' },
  { name: 'rbac', type: 'RBAC' },
];
export const FLANNEL_DEFAULTS = { backendType: 'vxlan', backendPort: 4789 };
/** Unlike the older form, the documents of the control plane have no `extraVolumes`. */
const POD = 'image extraArgs env resources';
const FLAGS = 'cluster.apiServer.extraArgs';
const NO_LOAD_BALANCERS = 'node.kubernetes.io/exclude-from-external-load-balancers';
const OWN: Form = { isOwn: () => true };

const below = (parent: string, fields: string): Record<string, SettingLocation> =>
  Object.fromEntries(fields.split(' ').map((field) => [field, `${parent}.${field}`]));
const disables = (parent: string): Record<string, SettingLocation> => ({
  enabled: (on) => ({ [`${parent}.disabled`]: !on }),
});
const entryOf = (list: string): Form => ({ whole: (entry) => ({ [list]: [entry] }) });
const maskSize =
  (family: string): SettingLocation =>
  (size) =>
    isDeletion(size) ? {} : { [`cluster.controllerManager.extraArgs.node-cidr-mask-size-${family}`]: String(size) };

export function hasFamily(subnets: unknown, family: 4 | 6): boolean {
  return [subnets ?? []]
    .flat()
    .some((subnet) => (typeof subnet === 'string' && subnet.includes(':')) === (family === 6));
}

/** Whether the older form implies this value of a control plane's taint. */
export function isUsualTaint(value: unknown): boolean {
  return value === 'NoSchedule' || value === ':NoSchedule';
}

/** The main document has PEM in base64. A value that is still encrypted cannot be converted, and a placeholder must stay legible. */
function encoded(pem: unknown[], settings: (base64: string[]) => ValuesByPath): ValuesByPath | undefined {
  const texts = pem.filter(
    (one): one is string => typeof one === 'string' && /^$|^[^${<]*-----BEGIN [^${<]*$/.test(one),
  );
  return texts.length < pem.length ? undefined : settings(texts.map((one) => Buffer.from(one).toString('base64')));
}

function issuingCa(path: string): SettingLocation {
  return (ca) => encoded([mapping(ca)['cert'], mapping(ca)['key']], ([crt, key]) => ({ [path]: { crt, key } }));
}

function issuer(value: unknown): ValuesByPath | undefined {
  const { privateKey, issuerURL } = mapping(value);
  return encoded(privateKey === undefined ? [] : [privateKey], ([key]) => ({
    'cluster.serviceAccount.key': key,
    [`${FLAGS}.service-account-issuer`]: issuerURL,
    [`${FLAGS}.api-audiences`]: issuerURL,
  }));
}

/** The name of the key is stored with each Secret, and the older form always calls it key2. */
function secretbox(config: unknown): ValuesByPath | undefined {
  const secret = valueAt(config, ['resources', 0, 'providers', 0, 'secretbox', 'keys', 0, 'secret']);
  const providers = [{ secretbox: { keys: [{ name: 'key2', secret }] } }];
  const isUsual = isDeepStrictEqual(config, { resources: [{ providers, resources: ['secrets'] }] });
  return isUsual ? { 'cluster.secretboxEncryptionSecret': secret } : undefined;
}

/** In the older form, the role implies the label of a control plane, and its taint unless it may run pods. */
function withoutRole(path: string, values: unknown): ValuesByPath {
  const others = Object.entries(mapping(values)).filter(([key]) => key !== CONTROL_PLANE);
  return others.length === 0 ? {} : { [path]: Object.fromEntries(others) };
}

function taints(value: unknown): ValuesByPath {
  const ofRole = isDeletion(value) ? value : mapping(value)[CONTROL_PLANE];
  const isImplied = ofRole === undefined || isDeletion(ofRole) || isUsualTaint(ofRole);
  return {
    ...(!isDeletion(value) && (isImplied ? withoutRole('machine.nodeTaints', value) : { 'machine.nodeTaints': value })),
    ...(ofRole !== undefined && { 'cluster.allowSchedulingOnControlPlanes': !isUsualTaint(ofRole) }),
  };
}

function installDisk(provisioning: unknown): ValuesByPath {
  const match = valueAt(provisioning, ['diskSelector', 'match']);
  const disk = /^disk\.dev_path == ["']([^"']+)["']$/.exec(String(match))?.[1];
  return { 'machine.install.disk': disk, 'machine.install.wipe': mapping(provisioning)['wipe'] };
}

function discovery({ name, endpoint = DISCOVERY, $patch }: Mapping): ValuesByPath | undefined {
  if (name !== 'default') return undefined;
  const own = endpoint === DISCOVERY ? undefined : endpoint;
  return { 'cluster.discovery.enabled': $patch === undefined, 'cluster.discovery.registries.service.endpoint': own };
}

/** Talos adds the two default authorizers to the older form, wherever its list lacks them. */
function authorizer(entry: Mapping): ValuesByPath {
  const isImplied = isDeletion(entry) && DEFAULT_AUTHORIZERS.some(({ name }) => name === entry['name']);
  return isImplied ? {} : { 'cluster.apiServer.authorizationConfig': [entry] };
}

const OF_CONTROL_PLANES =
  /^(Etcd(CA|Member)|Kube(AdmissionControl|AggregatorCA|APIServer|AuditPolicy|Authentication(Webhook)?|Authorizer|ControllerManager|CoreDNS|EtcdEncryption|FlannelCNI|Proxy|Scheduler|ServiceAccount|TalosAPIAccess))Config$/;

/** Talos refuses the whole configuration of a worker that has such a document. It ignores their older form there. */
export function isForControlPlanes({ kind }: Mapping): boolean {
  return typeof kind === 'string' && OF_CONTROL_PLANES.test(kind);
}

/** From the types of Talos 1.14 and of the development of 1.15, and the functions with which it reads the main document through them. */
export const FORMS: Record<string, Form> = {
  SysctlConfig: { ...OWN, fields: { params: 'machine.sysctls' } },
  SysfsConfig: { ...OWN, fields: { params: 'machine.sysfs' } },
  UdevRulesConfig: { ...OWN, fields: { rules: 'machine.udev.rules' }, hides: 'machine.udev' },
  KernelModuleConfig: { ...OWN, ...entryOf('machine.kernel.modules'), knows: 'parameters' },
  ResolverConfig: { fields: { hostDNS: 'machine.features.hostDNS' } },
  ImageCacheConfig: {
    ...OWN,
    fields: { local: (local) => ({ 'machine.features.imageCache.localEnabled': mapping(local)['enabled'] }) },
  },
  CRIBaseRuntimeSpecConfig: { ...OWN, fields: { overrides: 'machine.baseRuntimeSpecOverrides' } },
  CRICustomizationConfig: {
    whole: ({ content }) => ({ 'machine.files': [{ op: 'create', path: CONTAINERD_FILE, content, permissions: 0 }] }),
    knows: 'content',
    late: true,
  },
  UnattendedInstallConfig: {
    fields: {
      installer: (installer) => ({ 'machine.install.image': mapping(installer)['image'] }),
      provisioning: installDisk,
      // It applies only to a machine without an installed disk.
      reboot: () => ({}),
    },
  },
  DiscoveryIdentityConfig: { fields: { clusterID: 'cluster.id', clusterSecret: 'cluster.secret' } },
  DiscoveryServiceConfig: { whole: discovery, knows: 'endpoint', lastOnly: ['endpoint'], keepsSettings: true },
  EtcdCAConfig: { fields: { issuingCA: issuingCa('cluster.etcd.ca') }, late: true },
  EtcdMemberConfig: { fields: below('cluster.etcd', 'image extraArgs advertisedSubnets listenSubnets') },
  KubeClusterConfig: { fields: { clusterName: 'cluster.clusterName', endpoint: 'cluster.controlPlane.endpoint' } },
  KubeAPIServerCAConfig: {
    fields: {
      issuingCA: issuingCa('cluster.ca'),
      acceptedCAs: (all) => encoded([all].flat(), (each) => ({ 'cluster.acceptedCAs': each.map((crt) => ({ crt })) })),
    },
    late: true,
  },
  KubeAggregatorCAConfig: { fields: { issuingCA: issuingCa('cluster.aggregatorCA') }, late: true },
  KubeServiceAccountConfig: { fields: { issuer }, late: true },
  KubeEtcdEncryptionConfig: { fields: { config: secretbox } },
  KubeNetworkConfig: {
    fields: {
      ...below('cluster.network', 'dnsDomain podSubnets serviceSubnets'),
      nodeCIDRMaskSizeIPv4: maskSize('ipv4'),
      nodeCIDRMaskSizeIPv6: maskSize('ipv6'),
    },
  },
  KubeFlannelCNIConfig: {
    fields: below('cluster.network.cni.flannel', 'extraArgs kubeNetworkPoliciesEnabled'),
    deleted: { 'cluster.network.cni.name': 'none' },
    renewed: [{ 'cluster.network.cni.name': 'flannel' }],
  },
  KubePrismConfig: {
    fields: { port: (port) => ({ 'machine.features.kubePrism': { enabled: true, port } }) },
    deleted: { 'machine.features.kubePrism.enabled': false },
    keepsSettings: true,
  },
  KubeletConfig: {
    fields: {
      ...below('machine.kubelet', 'image extraArgs clusterDNS defaultRuntimeSeccompProfileEnabled'),
      config: 'machine.kubelet.extraConfig',
    },
  },
  KubeCredentialProviderConfig: { ...OWN, fields: { configuration: 'machine.kubelet.credentialProviderConfig' } },
  KubeNodeConfig: {
    fields: {
      ...below('machine.kubelet', 'nodeIP registerWithFQDN skipNodeRegistration'),
      labels: (labels) => withoutRole('machine.nodeLabels', labels),
      annotations: 'machine.nodeAnnotations',
      taints,
    },
    lastOnly: ['taints', CONTROL_PLANE],
    // Talos refuses to delete a label that is absent.
    renewed: ['', { $patch: 'delete' }].map((label) => ({
      'machine.nodeLabels': { [NO_LOAD_BALANCERS]: label },
      'cluster.allowSchedulingOnControlPlanes': true,
    })),
  },
  KubeAPIServerConfig: {
    fields: {
      ...below('cluster.apiServer', POD),
      certExtraSANs: 'cluster.apiServer.certSANs',
      apiPort: 'cluster.controlPlane.localAPIServerPort',
    },
  },
  KubeAdmissionControlConfig: {
    ...entryOf('cluster.apiServer.admissionControl'),
    knows: 'configuration',
    isOwn: ({ name }) => name !== 'PodSecurity',
  },
  KubeAuditPolicyConfig: { fields: { configuration: 'cluster.apiServer.auditPolicy' } },
  KubeAuthorizerConfig: { ...OWN, whole: authorizer, knows: 'type webhook' },
  KubeControllerManagerConfig: {
    fields: { ...below('cluster.controllerManager', POD), ...disables('machine.controlPlane.controllerManager') },
  },
  KubeSchedulerConfig: {
    fields: { ...below('cluster.scheduler', `${POD} config`), ...disables('machine.controlPlane.scheduler') },
  },
  KubeProxyConfig: { fields: { ...below('cluster.proxy', 'image mode extraArgs'), ...disables('cluster.proxy') } },
  KubeCoreDNSConfig: { fields: { image: 'cluster.coreDNS.image', ...disables('cluster.coreDNS') } },
  KubeInlineManifestConfig: {
    ...OWN,
    whole: ({ manifest, ...rest }) => ({
      'cluster.inlineManifests': [manifest === undefined ? rest : { ...rest, contents: manifest }],
    }),
    knows: 'manifest',
  },
  KubeExternalManifestConfig: {
    whole: ({ url }) => ({ 'cluster.extraManifests': [url] }),
    knows: 'url',
    late: true,
  },
  KubeStaticPodConfig: { whole: ({ pod }) => ({ 'machine.pods': [pod] }), knows: 'pod', late: true },
  KubeTalosAPIAccessConfig: {
    whole: ({ $patch, ...access }) => ({
      'machine.features.kubernetesTalosAPIAccess': { ...access, enabled: $patch === undefined },
    }),
    knows: 'allowedRoles allowedKubernetesNamespaces',
    keepsSettings: true,
  },
};
