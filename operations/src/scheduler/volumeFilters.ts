import type { Volume, StorageClass, VolumeClaim, Pod, Node } from '../clients/kubernetesObjects.js';
import type { V1Volume } from '@kubernetes/client-node';
import { lookupBy } from '../runtime/lookup.js';
import { namespaceOf, type Scene } from './scene.js';
import { matchesTerms } from './selectors.js';

const ZONES = [
  'topology.kubernetes.io/zone',
  'topology.kubernetes.io/region',
  'failure-domain.beta.kubernetes.io/zone',
  'failure-domain.beta.kubernetes.io/region',
];

/** VolumeBinding, VolumeZone, VolumeRestrictions and NodeVolumeLimits. */
export function volumesElsewhere(pod: Pod, node: Node, scene: Scene): string | undefined {
  for (const volume of pod.spec?.volumes ?? []) {
    const why = unusable(pod, volume, node, scene);
    if (why !== undefined) return why;
  }
  return tooManyVolumes(pod, node, scene);
}

function unusable(pod: Pod, volume: V1Volume, node: Node, scene: Scene): string | undefined {
  if (volume.ephemeral) {
    const found = scene.storageClass(volume.ephemeral.volumeClaimTemplate?.spec?.storageClassName);
    return found && notAllowed(found, node);
  }
  const name = volume.persistentVolumeClaim?.claimName;
  if (name === undefined) return undefined;
  const claim = scene.claim(namespaceOf(pod), name);
  if (!claim) return `claim ${name} does not exist`;
  if (claim.metadata.deletionTimestamp !== undefined) return `claim ${name} is being deleted`;
  if (claim.spec?.accessModes?.includes('ReadWriteOncePod') && isInUse(claim, scene))
    return `claim ${name} is ReadWriteOncePod, and another pod uses it`;
  return claim.spec?.volumeName ? boundElsewhere(claim, node, scene) : unbound(claim, node, scene);
}

/** The pod's first claim whose volume is bound to other nodes, like a local one. */
export function claimElsewhere(pod: Pod, node: Node, scene: Scene): string | undefined {
  return claimsOf(pod).find((name) => excludes(scene.volumeOf(scene.claim(namespaceOf(pod), name)), node));
}

function excludes(volume: Volume | undefined, node: Node): boolean {
  const required = volume?.spec?.nodeAffinity?.required;
  return required !== undefined && !matchesTerms(required.nodeSelectorTerms, node);
}

const podsByClaim = lookupBy<Pod>((pod) => claimsOf(pod).map((claim) => `${namespaceOf(pod)}/${claim}`));

function isInUse(claim: VolumeClaim, scene: Scene): boolean {
  return scene.podsBy(podsByClaim, [`${namespaceOf(claim)}/${claim.metadata.name}`]).length > 0;
}

function claimsOf({ spec }: Pod): string[] {
  return (spec?.volumes ?? []).flatMap((volume) => volume.persistentVolumeClaim?.claimName ?? []);
}

function boundElsewhere(claim: VolumeClaim, node: Node, scene: Scene): string | undefined {
  const [volume, { name }] = [scene.volumeOf(claim), claim.metadata];
  if (!volume) return `volume ${claim.spec?.volumeName} of claim ${name} does not exist`;
  if (excludes(volume, node)) return `volume of claim ${name} is on another node`;
  return zoneDiffers(volume, node) ? `volume of claim ${name} is in another zone` : undefined;
}

/** A node without zone labels can use volumes of every zone. */
function zoneDiffers({ metadata }: Volume, node: Node): boolean {
  const { labels = {} } = node.metadata;
  if (!ZONES.some((key) => key in labels)) return false;
  return ZONES.some((key) => {
    const wanted = metadata.labels?.[key];
    // The old label of a volume matches the new label of a node.
    const found = labels[key] ?? labels[key.replace('failure-domain.beta', 'topology')];
    return wanted !== undefined && !wanted.split('__').includes(found ?? '');
  });
}

function unbound({ spec, metadata }: VolumeClaim, node: Node, scene: Scene): string | undefined {
  const found = scene.storageClass(spec?.storageClassName);
  if (found?.volumeBindingMode !== 'WaitForFirstConsumer') return `claim ${metadata.name} is not bound`;
  return notAllowed(found, node);
}

function notAllowed({ allowedTopologies = [], metadata }: StorageClass, node: Node): string | undefined {
  const { labels = {} } = node.metadata;
  const allowed =
    allowedTopologies.length === 0 ||
    allowedTopologies.some(({ matchLabelExpressions = [] }) =>
      matchLabelExpressions.every(({ key, values }) => values.includes(labels[key] ?? '')),
    );
  return allowed ? undefined : `storage class ${metadata.name} does not allow this node`;
}

function tooManyVolumes(pod: Pod, node: Node, scene: Scene): string | undefined {
  const drivers = scene.csiNode(node.metadata.name)?.spec?.drivers ?? [];
  const limited = drivers.filter(({ allocatable }) => allocatable?.count !== undefined);
  if (limited.length === 0) return undefined;
  const wanted = handlesOf([pod], scene);
  const present = handlesOf(scene.podsOn(node.metadata.name), scene);
  const over = limited.find(({ name, allocatable }) => {
    const added = [...wanted].filter(([handle, driver]) => driver === name && !present.has(handle)).length;
    const held = [...present.values()].filter((driver) => driver === name).length;
    return added > 0 && held + added > (allocatable?.count ?? Infinity);
  });
  return over && `limit of ${over.name} volumes reached`;
}

/** CSI drivers by volume handle. */
function handlesOf(pods: Pod[], scene: Scene): Map<string, string> {
  const claims = pods.flatMap((pod) => claimsOf(pod).map((name) => scene.claim(namespaceOf(pod), name)));
  const sources = claims.flatMap((claim) => scene.volumeOf(claim)?.spec?.csi ?? []);
  return new Map(sources.map(({ driver, volumeHandle }) => [`${driver}/${volumeHandle}`, driver]));
}
