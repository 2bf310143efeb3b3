import { stringify } from 'yaml';
import { Problem } from '../problem';
import { patchPaths } from '../reading/expand';
import { decryptedValues } from '../reading/sops';
import { withValueAt, type Mapping } from '../reading/values';
import { newKinds } from './newForm';

/** The path of a field in the older form, and its value there if that differs. */
type Place = string | ((value: unknown) => [string, unknown]);

const below = (parent: string, fields: string): Record<string, Place> =>
  Object.fromEntries(fields.split(' ').map((field) => [field, `${parent}.${field}`]));
const disables = (parent: string): Record<string, Place> => ({ enabled: (on) => [`${parent}.disabled`, !on] });
const POD = 'image extraArgs env resources';

/** The kinds that the guides of Talos 1.14 use most. */
const FIELDS: Record<string, Record<string, Place>> = {
  SysctlConfig: { params: 'machine.sysctls' },
  SysfsConfig: { params: 'machine.sysfs' },
  UdevRulesConfig: { rules: 'machine.udev.rules' },
  ResolverConfig: { hostDNS: 'machine.features.hostDNS' },
  CRIBaseRuntimeSpecConfig: { overrides: 'machine.baseRuntimeSpecOverrides' },
  CRICustomizationConfig: {
    content: (content) => ['machine.files', [{ op: 'create', path: '/etc/cri/conf.d/20-customization.part', content }]],
  },
  KubeletConfig: {
    ...below('machine.kubelet', 'image extraArgs clusterDNS defaultRuntimeSeccompProfileEnabled'),
    config: 'machine.kubelet.extraConfig',
  },
  KubeNodeConfig: {
    ...below('machine.kubelet', 'nodeIP registerWithFQDN skipNodeRegistration'),
    labels: 'machine.nodeLabels',
    annotations: 'machine.nodeAnnotations',
  },
  KubeAPIServerConfig: { ...below('cluster.apiServer', POD), certExtraSANs: 'cluster.apiServer.certSANs' },
  KubeAuditPolicyConfig: { configuration: 'cluster.apiServer.auditPolicy' },
  KubeControllerManagerConfig: below('cluster.controllerManager', POD),
  KubeSchedulerConfig: below('cluster.scheduler', `${POD} config`),
  KubeProxyConfig: { ...below('cluster.proxy', 'image mode extraArgs'), ...disables('cluster.proxy') },
  KubeCoreDNSConfig: { image: 'cluster.coreDNS.image', ...disables('cluster.coreDNS') },
  KubeFlannelCNIConfig: below('cluster.network.cni.flannel', 'extraArgs kubeNetworkPoliciesEnabled'),
  KubeExternalManifestConfig: { url: (url) => ['cluster.extraManifests', [url]] },
  KubeStaticPodConfig: { pod: (pod) => ['machine.pods', [pod]] },
};

/** Kinds whose fields stay together. */
const WHOLE: Record<string, (fields: Mapping) => [string, unknown]> = {
  KernelModuleConfig: (module) => ['machine.kernel.modules', [module]],
  KubeAdmissionControlConfig: (plugin) => ['cluster.apiServer.admissionControl', [plugin]],
  KubeInlineManifestConfig: ({ manifest: contents, ...rest }) => ['cluster.inlineManifests', [{ ...rest, contents }]],
  KubeTalosAPIAccessConfig: (access) => ['machine.features.kubernetesTalosAPIAccess', { enabled: true, ...access }],
};

/** Fields for which the stack file has a key, and a patch would not work. */
const KEYS: Record<string, string> = {
  'KubeNodeConfig.taints': "the node's key taints",
  'KubeFlannelCNIConfig.$patch': 'cluster.cni',
  'KubeNetworkConfig.podSubnets': 'cluster.podSubnets',
  'KubeNetworkConfig.serviceSubnets': 'cluster.serviceSubnets',
  'ResolverConfig.nameservers': 'cluster.nameservers',
};

/** A document of Talos 1.14 as a patch for 1.13, and the fields that this patch leaves out. */
export function olderForm(document: Mapping): { patch: unknown; left: string[] } {
  const kind = String(document['kind']);
  const fields = Object.entries(document).filter(([key]) => key !== 'kind' && key !== 'apiVersion');
  const whole = '$patch' in document ? undefined : WHOLE[kind]?.(Object.fromEntries(fields));
  const places = new Map(Object.entries(FIELDS[kind] ?? {}));
  const moved = fields.flatMap(([key, value]): [string, unknown][] => {
    const place = places.get(key);
    return place === undefined ? [] : [typeof place === 'string' ? [place, value] : place(value)];
  });
  return {
    patch: (whole ? [whole] : moved).reduce<unknown>(
      (all, [at, one]) => withValueAt(all, at.split('.'), one),
      undefined,
    ),
    left: whole ? [] : fields.map(([key]) => key).filter((key) => key !== 'name' && !places.has(key)),
  };
}

/** Refuses patches in the form of Talos 1.14. @param mayBeSecret Pulumi has decrypted the values, so none is shown. */
export function newFormProblems(stack: Mapping, mayBeSecret: boolean): Problem[] {
  return [...patchPaths(stack)].flatMap(([written, at]) => {
    const document = written as Mapping;
    const hasHostDns = document['kind'] === 'ResolverConfig' && 'hostDNS' in document;
    return (hasHostDns ? ['hostDNS in ResolverConfig'] : newKinds([document])).map(
      (kind) =>
        new Problem(
          at,
          'a patch in the form of Talos 1.13, which 1.14 reads too',
          `${kind}, which is new in 1.14 and not supported yet. Write it as the manual of Talos 1.13 does`,
          `prox-ops cannot apply ${kind} yet, which is new in Talos 1.14. ${instead(document, mayBeSecret)}`,
        ),
    );
  });
}

function instead(document: Mapping, mayBeSecret: boolean): string {
  const { patch, left } = olderForm(document);
  const keyFor = (field: string): string | undefined => KEYS[`${String(document['kind'])}.${field}`];
  if (mayBeSecret || hasSecret(document) || (patch === undefined && !left.some(keyFor)))
    return 'Write the setting as the manual of Talos 1.13 does: 1.14 reads that form, too.';
  const others = left.map((field) => {
    const key = keyFor(field);
    return key ? `Use ${key} instead of ${field}.` : `For ${field}, see the manual of Talos 1.13.`;
  });
  if (patch === undefined) return others.join(' ');
  // Its lines fit a terminal. A block of text could not be broken without changing it.
  const text = stringify(patch, { lineWidth: 72, blockQuote: false, version: '1.1' })
    .trimEnd()
    .replaceAll(/^/gm, '    ');
  return [...others, `Replace the document with this patch, which 1.14 reads too:\n${text}`].join(' ');
}

function hasSecret(value: unknown): boolean {
  if (typeof value !== 'object' || value === null) return decryptedValues().has(String(value));
  return Object.entries(value).some(([key, one]) => key !== 'kind' && key !== 'apiVersion' && hasSecret(one));
}
