import type { V1PersistentVolumeSpec } from '@kubernetes/client-node';
import { storageServersOf } from '../../../storage/parts.js';
import { namespacedName, type Pod, type Volume } from '../../../clients/kubernetesObjects.js';
import { hasEnded, isServing } from '../../../clients/podLife.js';
import { findingsAbout, type Finding, type FindingOrList } from '../../../runtime/findings/finding.js';
import { named } from '../../../runtime/words.js';
import { person } from '../../../runtime/findings/ways.js';
import { boundClaims } from '../../../workloads/replicas.js';
import { ownServer } from './bootNeeds.js';
import { podsByNode, withName } from '../../../scheduler/scene.js';
import { movingPods, type Drain } from './pods.js';
import type { KubernetesState } from '../../snapshot.js';

const { warning } = findingsAbout('storage');

type Cluster = Pick<KubernetesState, 'nodes' | 'pods' | 'claims' | 'volumes' | 'exposed'>;
/** A PersistentVolume, or a volume that a pod describes itself. */
type Source = Pick<V1PersistentVolumeSpec, 'nfs' | 'iscsi' | 'mountOptions'> & {
  csi?: { volumeAttributes?: Record<string, string> };
};
type Address = { host: string; port: number };

/** A volume of `client` that other pods serve: over NFS, SMB or iSCSI, or as one kind of Ceph's daemons. */
export interface ServedMount {
  client: Pod;
  servers: Pod[];
}

const PORTS = { nfs: 2049, smb: 445, iscsi: 3260 };

export function servedMounts(cluster: Cluster): ServedMount[] {
  const pods = cluster.pods.filter((pod) => !hasEnded(pod) && pod.spec?.nodeName !== undefined);
  const listening = (address: Address): Pod[] => {
    const { node, backends = [] } = ownServer(address, { ...cluster, pods }) ?? {};
    return [...backends.flat(), ...podsByNode(pods, [node ?? '']).filter((pod) => hasHostPort(pod, address.port))];
  };
  return pods.flatMap((client) =>
    [
      ...serverAddresses(client, cluster).map(listening),
      ...boundVolumes(client, cluster).flatMap((volume) => storageServersOf(volume, pods)),
    ]
      .map((servers) => ({ client, servers: servers.filter((pod) => pod !== client) }))
      .filter(({ servers }) => servers.length > 0),
  );
}

/** Where the network volumes of a pod are mounted from. */
export function serverAddresses(pod: Pod, cluster: Pick<Cluster, 'claims' | 'volumes'>): Address[] {
  return [...(pod.spec?.volumes ?? []), ...boundVolumes(pod, cluster)].flatMap(addressesOf);
}

export function mountsNfs(pod: Pod, cluster: Pick<Cluster, 'claims' | 'volumes'>): boolean {
  const bound = boundVolumes(pod, cluster);
  const isNfs = ({
    nfs,
    csi,
  }: {
    nfs?: object;
    csi?: { driver: string; fsType?: string; volumeAttributes?: Record<string, string> };
  }): boolean =>
    nfs !== undefined ||
    [csi?.driver, csi?.fsType, csi?.volumeAttributes?.['node_attach_driver']].join().includes('nfs');
  // Longhorn shares a volume between nodes over NFS, unless it is the disk of a VM.
  const isShared = bound.some(
    ({ csi, accessModes }) =>
      csi?.driver === 'driver.longhorn.io' &&
      accessModes?.includes('ReadWriteMany') &&
      csi.volumeAttributes?.['migratable'] !== 'true',
  );
  return isShared || [...(pod.spec?.volumes ?? []), ...bound].some(isNfs);
}

function boundVolumes(pod: Pod, cluster: Pick<Cluster, 'claims' | 'volumes'>): NonNullable<Volume['spec']>[] {
  return boundClaims(pod, cluster.claims).flatMap(
    ({ spec }) => withName(cluster.volumes, spec?.volumeName)[0]?.spec ?? [],
  );
}

/** Pods that keep running while the only server of one of their volumes is down. */
export function volumeServerFindings(drains: Drain[], cluster: Cluster): Finding[] {
  const mounts = servedMounts(cluster);
  return drains.flatMap((drain) => {
    const { node, together } = drain;
    const moving = movingPods(drain);
    const stays = (pod: Pod): boolean => isServing(pod) && !together.includes(pod.spec?.nodeName ?? '');
    const cut = mounts.filter(
      ({ client, servers }) => !servers.some(stays) && (!drain.evict.includes(client) || moving.includes(client)),
    );
    return drain.pods.filter(isServing).flatMap((server): FindingOrList => {
      const clients = new Set(
        cut.filter(({ servers }) => servers.includes(server)).map(({ client }) => namespacedName(client)),
      );
      if (clients.size === 0) return [];
      const until = moving.includes(server) ? 'it runs on another node' : `${node} is back`;
      return warning('volume-server-down', {
        node,
        object: `pod ${namespacedName(server)}`,
        message: `The volumes of ${named([...clients])} will hang, because their server ${namespacedName(server)} is down until ${until}.`,
        next: person('Stop these pods first if they cannot wait.'),
      });
    });
  });
}

function addressesOf({ nfs, iscsi, csi, mountOptions = [] }: Source): Address[] {
  const { server, source, targetPortal, portal } = csi?.volumeAttributes ?? {};
  const option = /(?:^|,)port=(\d+)/.exec(mountOptions.join(','))?.[1];
  const parse = (text: string | undefined, usual: number): Address[] => {
    if (!text) return [];
    const [, host = text, port = option] = /^(\[.+\]|[^:]+):(\d+)$/.exec(text) ?? [];
    return [{ host: host.replace(/^\[|\]$/g, ''), port: Number(port ?? usual) }];
  };
  return [
    ...parse(nfs?.server ?? server, PORTS.nfs),
    ...parse(/^\/\/([^/]+)/.exec(source ?? '')?.[1], PORTS.smb),
    ...parse(iscsi?.targetPortal ?? targetPortal ?? portal, PORTS.iscsi),
  ];
}

function hasHostPort({ spec }: Pod, port: number): boolean {
  return (spec?.containers ?? []).some(({ ports }) => ports?.some(({ hostPort }) => hostPort === port));
}
