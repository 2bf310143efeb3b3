import { isNewDocument, nameOf } from '@prox-ops/operations/talosForm/newParts';
import { formOf, withValuesByPath } from '@prox-ops/operations/talosForm/olderForm';
import { hasFamily } from '@prox-ops/operations/talosForm/places';
import { mergedDocuments } from '../reading/merged';
import { patchInOlderForm } from '../reading/translated';
import { isDeletion, mapping, valueAt, withValueAt, type Mapping } from '../reading/values';

/** A patch in the form that its reader needs, and the patch that it comes from. */
export interface Layer {
  patch: Mapping;
  written: Mapping;
}

/**
 * The patches of a node in the older form. That form has other rules for merging and deleting, so Talos' rules for the
 * documents of 1.14 come first.
 */
export function olderLayers(patches: Mapping[], role: string): Layer[] {
  const layers = patches.flatMap((written, index) => {
    const form = formOf(written);
    if (!form || form.late) return { patch: written, written };
    const isSame = (other: Mapping): boolean => nameOf(other) === nameOf(written);
    const [earlier, later] = [patches.slice(0, index).filter(isSame), patches.slice(index + 1).filter(isSame)];
    const parts = form.isOwn?.(written)
      ? ofOwnDocument(earlier, written, later)
      : ofGeneratedDocument(earlier, withUsedMasks(written, patches), later, role);
    return parts.map((patch) => ({ patch, written }));
  });
  return [...layers.filter((one) => !winsOverMain(one)), ...layers.filter(winsOverMain)];
}

/** Wherever its patch is. A document that is an entry of a list keeps its place. */
function winsOverMain({ patch, written }: Layer): boolean {
  const { isOwn, fields } = formOf(written) ?? {};
  return fields !== undefined && isOwn?.(written) === true && !('kind' in patch);
}

/** Only patches make this document. The first of those that count gets the settings of all. */
function ofOwnDocument(earlier: Mapping[], patch: Mapping, later: Mapping[]): Mapping[] {
  const hidden = formOf(patch)?.hides;
  const section = (value: Mapping): Mapping[] =>
    hidden === undefined ? [] : [withValuesByPath({}, { [hidden]: value })];
  const isFirst = earlier.length === 0 || isDeletion(earlier.at(-1));
  if (!isFirst || isDeletion(patch)) return [];
  // Existing nodes have the empty section, and Talos 1.13 would need a reboot to lose it.
  if (later.some(isDeletion)) return section({});
  return [
    ...section({ $patch: 'delete' }),
    ...section({}),
    ...mergedDocuments([patch, ...later]).flatMap(patchInOlderForm),
  ];
}

/** Talos and prox-ops write this document too. So each patch keeps its place, without what a later one reverts. */
function ofGeneratedDocument(earlier: Mapping[], patch: Mapping, later: Mapping[], role: string): Mapping[] {
  const { fields = {}, keepsSettings, renewed = [], lastOnly } = formOf(patch) ?? {};
  // Talos skips the deletion of a document that the node lacks. In the older form, it would refuse that.
  if (role === 'worker' && OF_API_SERVER.includes(String(patch['kind'])) && hasDeletion(patch)) return [];
  const all = [...earlier, patch, ...later];
  if (patch['kind'] === POD_SECURITY['kind'] && !all.some(isDeletion) && all.some(hasDeletion))
    return earlier.length > 0 ? [] : withKeysDeleted(all);
  if (later.some(isDeletion)) {
    const stays = keepsSettings === true && isDeletion(later.at(-1));
    return patchInOlderForm(patch).filter((part) => ('kind' in part ? !isNewDocument(part) : stays));
  }
  const isRenewed = role === 'controlplane' && isDeletion(earlier.at(-1));
  // The older form says these in other words, in which a later patch could not revert them.
  const converted = Object.keys(fields).filter((field) => typeof fields[field] !== 'string');
  const overruled = [
    ...converted.filter((field) => later.some((one) => isDeletion(one[field]))).map((field) => [field]),
    ...(lastOnly && later.some((one) => valueAt(one, lastOnly) !== undefined) ? [lastOnly] : []),
  ];
  return [
    ...(isRenewed ? renewed.map((settings) => withValuesByPath({}, settings)) : []),
    ...patchInOlderForm(overruled.reduce(without, patch)),
  ];
}

const OF_API_SERVER = ['KubeAdmissionControlConfig', 'KubeAuditPolicyConfig'];

const LEVELS = { enforce: 'baseline', audit: 'restricted', warn: 'restricted' };

/** As `talosctl gen config` writes it. */
const POD_SECURITY: Mapping = {
  apiVersion: 'v1alpha1',
  kind: 'KubeAdmissionControlConfig',
  name: 'PodSecurity',
  configuration: {
    apiVersion: 'pod-security.admission.config.k8s.io/v1alpha1',
    kind: 'PodSecurityConfiguration',
    defaults: { ...LEVELS, ...Object.fromEntries(Object.keys(LEVELS).map((mode) => [`${mode}-version`, 'latest'])) },
    exemptions: { namespaces: ['kube-system'], runtimeClasses: [], usernames: [] },
  },
};

/** The older form cannot delete a key within an entry of a list. So the entry is deleted, and written again. */
function withKeysDeleted(patches: Mapping[]): Mapping[] {
  const { apiVersion, kind, name } = POD_SECURITY;
  return [{ apiVersion, kind, name, $patch: 'delete' }, ...mergedDocuments([POD_SECURITY, ...patches])].flatMap(
    patchInOlderForm,
  );
}

function hasDeletion(value: unknown): boolean {
  return isDeletion(value) || Object.values(mapping(value)).some(hasDeletion);
}

/** The controller manager refuses the mask of a family without a pod subnet, so Talos leaves it out. */
function withUsedMasks(patch: Mapping, all: Mapping[]): Mapping {
  if (patch['kind'] !== 'KubeNetworkConfig') return patch;
  const lists = all.map((one) => one['podSubnets'] ?? valueAt(one, ['cluster', 'network', 'podSubnets']));
  const unused = ([4, 6] as const).filter((family) => !hasFamily(lists.findLast(Array.isArray), family));
  return unused.map((family) => [`nodeCIDRMaskSizeIPv${family}`]).reduce(without, patch);
}

function without(patch: Mapping, path: string[]): Mapping {
  return valueAt(patch, path) === undefined ? patch : mapping(withValueAt(patch, path, undefined));
}
