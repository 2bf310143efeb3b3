import { isDeepStrictEqual } from 'node:util';
import { omit } from 'es-toolkit/object/omit';
import { fewAtOnce } from '../clients/askNodes.js';
import type { KubeObject } from '../clients/kubernetesObjects.js';
import type { Session } from '../clients/session.js';
import { type Mapping, mapping, valueAt } from '../runtime/values.js';
import { named } from '../runtime/words.js';
import { documentsOf } from '../talosForm/documents.js';
import { mainDocument } from '../talosForm/mainDocument.js';
import { compareManifests, readWorkloads } from './compare.js';
import { covers } from './covers.js';
import { isOnlyOfTalos } from './ownership.js';
import type { Objects } from './update.js';

/** An object that is not as the machine configuration says. Neither Talos nor a rollout changes it. */
export interface LeftAlone {
  /** `kube-proxy`, `ConfigMap kube-system/cilium-config` */
  object: string;
  message: string;
  advice: string;
}

interface Sources extends Pick<Session, 'kubernetes' | 'talos'> {
  /** Called only if the configuration has manifests of the owner. */
  objects: () => Objects;
}

/** Sends requests only for the settings that the configuration has. @param configuration that of this control plane. A secret. */
export async function findLeftAlone(sources: Sources, address: string, configuration: string): Promise<LeftAlone[]> {
  const documents = documentsOf(configuration);
  const cluster = mapping(mainDocument(documents)['cluster']);
  const hasManifests =
    LISTS.some((path) => Array.isArray(valueAt(cluster, path)) && (valueAt(cluster, path) as unknown[]).length > 0) ||
    documents.some(({ kind }) => /^Kube(Inline|External)ManifestConfig$/.test(String(kind)));
  const found = await Promise.all([
    stillRunning(sources, cluster),
    withheldFlags(sources, address, cluster),
    hasManifests ? outdatedObjects(sources, address) : [],
  ]);
  return found.flat();
}

const LISTS = [
  ['inlineManifests'],
  ['extraManifests'],
  ['network', 'cni', 'urls'],
  ['externalCloudProvider', 'manifests'],
];

const SWITCHES = [
  { setting: 'proxy', kind: 'DaemonSet', name: 'kube-proxy' },
  { setting: 'coreDNS', kind: 'Deployment', name: 'coredns' },
];

/** A chart may have installed one of the same name, or taken that of Talos over. */
async function stillRunning({ kubernetes }: Sources, cluster: Mapping): Promise<LeftAlone[]> {
  const disabled = SWITCHES.filter(({ setting }) => valueAt(cluster, [setting, 'disabled']) === true);
  if (disabled.length === 0) return [];
  const liveOf = await readWorkloads(kubernetes);
  return disabled.flatMap(({ setting, kind, name }) => {
    const live = liveOf({ kind, metadata: { name } });
    const containers = live?.spec?.template?.spec?.containers?.map((one) => ({ name: one.name, image: one.image }));
    if (!live || !isOnlyOfTalos({ metadata: { name }, spec: { template: { spec: { containers } } } }, live)) return [];
    return {
      object: name,
      message: `${name} still runs despite cluster.${setting}.disabled, because Talos never deletes what it has created.`,
      advice: `Once its successor works, delete it: kubectl -n kube-system delete ${kind.toLowerCase()} ${name}`,
    };
  });
}

/** Only the owner's flags count. An edit of the command may have removed one of Talos' on purpose. */
async function withheldFlags(sources: Sources, address: string, cluster: Mapping): Promise<LeftAlone[]> {
  const { extraArgs, mode, disabled } = mapping(cluster['proxy']);
  const ofProxy = disabled === true ? [] : [...Object.keys(mapping(extraArgs)), ...(mode ? ['proxy-mode'] : [])];
  const ofFlannel = [valueAt(cluster, ['network', 'cni', 'flannel', 'extraArgs']) ?? []].flat().map(String);
  const wanted = new Map([
    ['kube-proxy', ofProxy.map((flag) => `--${flag}`)],
    ['kube-flannel', ofFlannel.map(nameOf)],
  ]);
  if (ofProxy.length + ofFlannel.length === 0) return [];
  return (await compareManifests(sources, [address])).flatMap(({ name, withheldFlags: withheld }) => {
    const flags = withheld.map(nameOf).filter((flag) => wanted.get(name)?.includes(flag));
    if (flags.length === 0) return [];
    return {
      object: name,
      message: `${name} does not get ${named(flags)} from the stack file, because someone else has edited its DaemonSet, and a rollout keeps that edit.`,
      advice: `Make the same change there: kubectl -n kube-system edit daemonset ${name}`,
    };
  });
}

function nameOf(flag: string): string {
  return flag.replace(/=.*/s, '');
}

/** Talos puts a priority before the name or the URL. A URL without a version may serve another text every day. */
function isOfOwner(id: string): boolean {
  return id.includes('://') ? /:\/\/[^/]+\/.*\d\.\d/.test(id) : id.startsWith('99-');
}

/** An object that someone has deleted or taken over, like a GitOps tool, is theirs. */
async function outdatedObjects({ talos, objects: open }: Sources, address: string): Promise<LeftAlone[]> {
  const manifests = [...(await talos.manifests(address))].filter(([id]) => isOfOwner(id));
  const wanted = manifests.flatMap(([, objects]) => objects);
  if (wanted.length === 0) return [];
  const objects = open();
  const found = await fewAtOnce(wanted, async (one): Promise<LeftAlone[]> => {
    // Its kind may have been removed since.
    const live = await objects.read(one).catch(ifRefused(undefined));
    if (!live || !isOnlyOfTalos(one, live) || covers(contentOf(live), contentOf(one))) return [];
    // Only the API server knows that `0.5` is `500m`. It refuses a field that it has dropped from the first one.
    const applied = await objects.apply(one, true).catch(ifRefused(live));
    if (isDeepStrictEqual(contentOf(applied), contentOf(live))) return [];
    const { name, namespace } = live.metadata;
    const object = `${one.kind} ${namespace ? `${namespace}/` : ''}${name}`;
    const message = `${object} differs from its manifest in the stack file, because Talos only creates missing objects.`;
    return [{ object, message, advice: 'Apply that manifest with kubectl, or with your GitOps tool.' }];
  });
  return found.flat();
}

function contentOf(object: KubeObject): object {
  return { ...omit(object, ['metadata', 'status']), labels: object.metadata.labels };
}

/** Only for an answer of the API server about this object. The library has no code for a kind that does not exist. */
function ifRefused<T>(result: T): (error: Error & { code?: unknown }) => T {
  return (error) => {
    if ([400, 404, 422, 500].includes(Number(error.code)) || error.message.startsWith('Unrecognized API'))
      return result;
    throw error;
  };
}
