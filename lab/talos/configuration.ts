import { createHash } from 'node:crypto';
import { parseAllDocuments } from 'yaml';
import { CONTROL_PLANE } from '../kubernetes/names.js';
import type { ClusterPki, Machine } from '../world/world.js';
import { apiServerDocuments, withoutNewerDocuments } from './newer-documents.js';

export type Role = 'controlplane' | 'worker';

interface Keys {
  crt?: string;
  key?: string;
}

interface Link {
  interface?: string;
  deviceSelector?: { hardwareAddr?: string };
  ignore?: boolean;
  dhcp?: boolean;
  addresses?: string[];
  routes?: { network?: string; gateway?: string }[];
  vip?: { ip?: string };
}

interface Mirror {
  endpoints?: string[];
  skipFallback?: boolean;
}

export interface ConfiguredKey {
  slot: number;
  lockToState?: boolean;
  static?: { passphrase?: string };
  nodeID?: object;
  tpm?: object;
  kms?: object;
}

export interface ConfiguredVolume {
  id: string;
  filesystem: string;
  /** Empty without encryption. */
  keys: ConfiguredKey[];
}

interface Encryption {
  keys?: Partial<ConfiguredKey>[];
}

interface HostDns {
  forwardKubeDNSToHost?: boolean;
}

/** The fields of a v1alpha1 document that the lab uses. `talosctl validate` has already checked the document. */
interface V1Alpha1 {
  machine?: {
    type?: string;
    ca?: Keys;
    certSANs?: string[];
    install?: { disk?: string; image?: string; grubUseUKICmdline?: boolean; extraKernelArgs?: string[] };
    kubelet?: {
      image?: string;
      nodeIP?: { validSubnets?: string[] };
      extraArgs?: object;
      extraConfig?: Pick<Machine, 'registerWithTaints'>;
    };
    files?: { op: string; path: string }[];
    systemDiskEncryption?: Record<string, Encryption>;
    features?: { hostDNS?: HostDns };
    sysctls?: Record<string, string>;
    registries?: { mirrors?: Record<string, Mirror> };
    nodeLabels?: Record<string, string>;
    nodeTaints?: Record<string, string>;
    network?: {
      hostname?: string;
      kubespan?: { enabled?: boolean };
      nameservers?: string[];
      interfaces?: Link[];
    };
  };
  cluster?: {
    id?: string;
    secret?: string;
    clusterName?: string;
    controlPlane?: { endpoint?: string };
    network?: { cni?: { name?: string }; podSubnets?: string[]; serviceSubnets?: string[] };
    ca?: Keys;
    aggregatorCA?: Keys;
    proxy?: { extraArgs?: Record<string, string> };
    coreDNS?: { disabled?: boolean };
    serviceAccount?: { key?: string };
    apiServer?: { image?: string; certSANs?: string[] };
    etcd?: { ca?: Keys; advertisedSubnets?: string[] };
    allowSchedulingOnControlPlanes?: boolean;
  };
}

interface Document {
  kind?: string;
  encryption?: Encryption;
  filesystem?: { type?: string };
  [key: string]: unknown;
}

/** A machine configuration: one v1alpha1 document and further documents. */
export class MachineConfiguration {
  private constructor(
    readonly text: string,
    readonly v1alpha1: V1Alpha1,
    private readonly documents: Document[],
    private readonly ofApiServer: object[],
  ) {}

  /** @throws Error when the text is not YAML. @returns undefined when it has no v1alpha1 document. */
  static parse(text: string): MachineConfiguration | undefined {
    const [problem] = parseAllDocuments(text).flatMap(({ errors }) => errors);
    if (problem) throw new Error(`error decoding document: yaml: ${problem.message.split('\n')[0]}`);
    const documents = parseAllDocuments(withoutNewerDocuments(text)).map((one) => (one.toJS() ?? {}) as Document);
    const main = documents.find(({ kind, version }) => kind === undefined && version === 'v1alpha1');
    return (
      main &&
      new MachineConfiguration(
        text,
        main as V1Alpha1,
        documents.filter((document) => document !== main),
        apiServerDocuments(text),
      )
    );
  }

  get role(): Role {
    return this.v1alpha1.machine?.type === 'worker' ? 'worker' : 'controlplane';
  }

  get hasKubeSpan(): boolean {
    return (this.documentOf('KubeSpanConfig') ?? this.v1alpha1.machine?.network?.kubespan)?.['enabled'] === true;
  }

  /** Host name without its domain, if the configuration sets one. Otherwise, the platform's name is used. */
  get hostname(): string | undefined {
    const hostname = this.documentOf('HostnameConfig')?.['hostname'];
    const whole = typeof hostname === 'string' && hostname !== '' ? hostname : this.v1alpha1.machine?.network?.hostname;
    return whole?.split('.')[0];
  }

  /** Addresses in CIDR notation, by the interface's MAC address in lower case. */
  get addresses(): Record<string, string[]> {
    return Object.fromEntries(
      this.interfaces.flatMap(({ deviceSelector, addresses = [] }) => {
        const mac = deviceSelector?.hardwareAddr;
        return mac === undefined ? [] : [[mac.toLowerCase(), addresses]];
      }),
    );
  }

  get interfaces(): Link[] {
    return this.v1alpha1.machine?.network?.interfaces ?? [];
  }

  /** The fixed addresses of all links, also of those that are no NIC. Without their prefix. */
  get linkAddresses(): string[] {
    const listed = this.documents.flatMap(({ addresses }) => (addresses ?? []) as { address?: string }[]);
    return [
      ...this.interfaces.flatMap(({ addresses = [] }) => addresses),
      ...listed.flatMap(({ address }) => address ?? []),
    ].map((cidr) => cidr.split('/')[0]!);
  }

  /** Those of its default routes. */
  get gateways(): string[] {
    type Route = { network?: string; destination?: string; gateway?: string };
    const routes = [...this.interfaces, ...this.documents].flatMap(({ routes: own = [] }) => own as Route[]);
    const defaults = routes.filter(({ network, destination }) => (network || destination || '/0').endsWith('/0'));
    return defaults.flatMap(({ gateway }) => gateway ?? []);
  }

  get forwardsDnsToHost(): boolean {
    const own = this.documentOf('ResolverConfig')?.['hostDNS'] as HostDns | undefined;
    return (own ?? this.v1alpha1.machine?.features?.hostDNS)?.forwardKubeDNSToHost === true;
  }

  get nameservers(): string[] {
    const listed = this.documentOf('ResolverConfig')?.['nameservers'] as { address: string }[] | undefined;
    return listed?.map(({ address }) => address) ?? this.v1alpha1.machine?.network?.nameservers ?? [];
  }

  /** By registry. */
  get mirrors(): Record<string, Mirror> {
    const mirrors = { ...this.v1alpha1.machine?.registries?.mirrors };
    for (const { kind, name, endpoints = [], skipFallback } of this.documents) {
      if (kind !== 'RegistryMirrorConfig') continue;
      const urls = (endpoints as { url: string }[]).map(({ url }) => url);
      mirrors[String(name)] = { endpoints: urls, skipFallback: skipFallback === true };
    }
    return mirrors;
  }

  get sysctls(): Record<string, string> {
    return this.v1alpha1.machine?.sysctls ?? {};
  }

  /** STATE, EPHEMERAL, and the user volumes that are no directories. */
  get volumes(): ConfiguredVolume[] {
    const volume = (id: string, encryption?: Encryption, filesystem = 'xfs'): ConfiguredVolume => ({
      id,
      filesystem,
      keys: (encryption?.keys ?? []).map((key) => ({ slot: 0, ...key })),
    });
    const system = ['STATE', 'EPHEMERAL'].map((id) => {
      const document = this.documents.find(({ kind, name }) => kind === 'VolumeConfig' && name === id);
      return volume(id, document?.encryption ?? this.v1alpha1.machine?.systemDiskEncryption?.[id.toLowerCase()]);
    });
    const own = this.documents.filter(
      ({ kind, volumeType }) => kind === 'UserVolumeConfig' && volumeType !== 'directory',
    );
    return [
      ...system,
      ...own.map(({ name, encryption, filesystem }) => volume(`u-${String(name)}`, encryption, filesystem?.type)),
    ];
  }

  get clusterId(): string {
    return this.v1alpha1.cluster?.id ?? '';
  }

  /** Version in the kubelet's image tag. */
  get kubelet(): string {
    return tagOf(this.v1alpha1.machine?.kubelet?.image);
  }

  get staticPods(): { version: string; revision: string } {
    const settings = JSON.stringify([this.v1alpha1.cluster?.apiServer ?? {}, this.ofApiServer]);
    const revision = createHash('sha256').update(settings).digest('hex').slice(0, 8);
    return { version: this.clusterPki.kubernetesVersion, revision };
  }

  get nodeLabels(): Record<string, string> {
    return { ...this.v1alpha1.machine?.nodeLabels };
  }

  get nodeTaints(): Record<string, string> {
    const { machine, cluster } = this.v1alpha1;
    const runsPods = this.role === 'worker' || cluster?.allowSchedulingOnControlPlanes === true;
    return { ...machine?.nodeTaints, ...(runsPods ? {} : { [CONTROL_PLANE]: 'NoSchedule' }) };
  }

  /** The OS CA in PEM. Workers do not have its key. */
  get osAuthority(): { crt: string; key?: string } {
    const { crt, key } = this.v1alpha1.machine?.ca ?? {};
    return { crt: decoded(crt), ...(key ? { key: decoded(key) } : {}) };
  }

  /** Additional names and addresses for the Talos API's certificate, including the virtual address. */
  get certSans(): string[] {
    return [...(this.v1alpha1.machine?.certSANs ?? []), ...this.virtualAddresses];
  }

  /** Addresses that the control plane nodes share. */
  get virtualAddresses(): string[] {
    const fromLinks = this.interfaces.map(({ vip }) => vip?.ip);
    const fromDocuments = this.documents
      .filter(({ kind }) => kind === 'Layer2VIPConfig')
      .map((document) => document['name']);
    return [...fromLinks, ...fromDocuments].filter((address): address is string => typeof address === 'string');
  }

  /** Identifies the cluster's secrets without revealing them. The same on all machines of a cluster. */
  get fingerprint(): string {
    const { machine, cluster } = this.v1alpha1;
    const parts = [cluster?.id, cluster?.secret, machine?.ca?.crt, cluster?.ca?.crt];
    return createHash('sha256').update(parts.join('\n')).digest('hex').slice(0, 32);
  }

  /** Settings for the Kubernetes control plane. */
  get clusterPki(): ClusterPki {
    const { cluster = {} } = this.v1alpha1;
    return {
      clusterName: cluster.clusterName ?? '',
      endpoint: cluster.controlPlane?.endpoint ?? '',
      kubernetesVersion: tagOf(cluster.apiServer?.image ?? this.v1alpha1.machine?.kubelet?.image),
      ca: pair(cluster.ca),
      aggregatorCa: pair(cluster.aggregatorCA),
      serviceAccountKey: decoded(cluster.serviceAccount?.key),
      podSubnets: cluster.network?.podSubnets ?? [],
      serviceSubnets: cluster.network?.serviceSubnets ?? [],
      flannel: (cluster.network?.cni?.name ?? 'flannel') === 'flannel',
      proxyFlags: Object.entries(cluster.proxy?.extraArgs ?? {}).map(([name, value]) => `--${name}=${value}`),
      lacksDns: cluster.coreDNS?.disabled === true,
      certSans: [...(cluster.apiServer?.certSANs ?? []), ...this.virtualAddresses],
    };
  }

  private documentOf(kind: string): Document | undefined {
    return this.documents.find((document) => document.kind === kind);
  }
}

function pair(keys: Keys | undefined): { crt: string; key: string } {
  return { crt: decoded(keys?.crt), key: decoded(keys?.key) };
}

function decoded(base64: string | undefined): string {
  return Buffer.from(base64 ?? '', 'base64').toString('utf8');
}

/** For example, v1.34.1 for ghcr.io/siderolabs/kubelet:v1.34.1@sha256:... */
function tagOf(image: string | undefined): string {
  return /:(v[^@/:]+)(?:@.*)?$/.exec(image ?? '')?.[1] ?? '';
}
