import { isDeepStrictEqual } from 'node:util';
import { areSameSubnets } from '@prox-ops/operations/methods/settings/subnets';
import { Problem } from '../problem';
import { isDeletion, listOf, mapping, valueAt } from '../reading/values';
import type { StackConfig } from '../schema';
import { inLayers, isDeletedAfter, settingsOf, type PatchLayer } from './layers';

/** The keys of the stack file from which prox-ops writes its lists. */
const KEYS: [setting: RegExp, key: string][] = [
  [/\.nameservers$/, 'cluster.nameservers'],
  [/\.time\.servers$/, 'cluster.timeServers'],
  [/\.(validSubnets|advertisedSubnets)$/, 'cluster.subnet'],
  [/\.registries\.mirrors\./, 'talos.registryMirrors'],
];

const DELETE_FIRST = ' To use only your entries, delete the list in an earlier patch with `$patch: delete`.';

/** Talos replaces the subnets, and more names in a certificate do no harm. interfaces.ts examines the interfaces. */
const NOT_EXAMINED = /\.(podSubnets|serviceSubnets|certSANs|interfaces)$/;

/** Lists of the stack's patches that Talos joins with one of prox-ops, although the user expects only their own. */
export function appendedLists(config: StackConfig): Problem[] {
  return inLayers(config, appendedIn);
}

function* appendedIn(layers: PatchLayer[]): Generator<Problem> {
  const own = layers.flatMap(({ patch, at }, index) =>
    at ? [] : settingsOf(patch).filter(([setting]) => !isDeletedAfter(layers, index, setting)),
  );
  for (const [setting, ours] of own) {
    const name = setting.join('.');
    if (!Array.isArray(ours) || NOT_EXAMINED.test(name)) continue;
    const deleted = layers.flatMap(({ patch }) => listOf(valueAt(patch, setting))).filter(isDeletion);
    for (const [index, { patch, at }] of layers.entries()) {
      if (!at || isDeletedAfter(layers, index, setting)) continue;
      const theirs = listOf(valueAt(patch, setting));
      if (name === 'machine.kernel.modules') yield* repeatedModules([...at, ...setting], ours, theirs, deleted);
      else yield* joinedList([...at, ...setting], name, ours, theirs);
    }
  }
}

function joinedList(at: PropertyKey[], name: string, ours: unknown[], theirs: unknown[]): Problem[] {
  // An entry with ! excludes addresses from our subnet.
  const added = theirs.filter((entry) => !String(entry).startsWith('!'));
  const first = added.slice(0, ours.length);
  if (added.length === 0 || isDeepStrictEqual(first, ours) || areSameSubnets(first, ours)) return [];
  const key = KEYS.find(([setting]) => setting.test(name))?.[1];
  const entries = ours.map(String).join(', ');
  const source = key === undefined ? 'prox-ops writes' : `comes from ${key}`;
  const remedy = key === undefined ? '' : key === 'cluster.subnet' ? DELETE_FIRST : ` Move your entries to ${key}.`;
  const text = `The nodes use ${entries} first, because Talos adds this list to the one that ${source}.${remedy}`;
  return [new Problem(at, 'a list that prox-ops does not write', `one that Talos adds to ${entries}`, text)];
}

/** Further modules work. The kernel loads each one only once. */
function repeatedModules(at: PropertyKey[], ours: unknown[], theirs: unknown[], deleted: unknown[]): Problem[] {
  const nameOf = (module: unknown): string => String(mapping(module).name);
  const parametersOf = (module: unknown): string => listOf(mapping(module).parameters).join(' ');
  const names = theirs
    .filter((one) => ours.some((other) => nameOf(other) === nameOf(one) && parametersOf(other) !== parametersOf(one)))
    .map(nameOf)
    .filter((name) => !deleted.map(nameOf).includes(name))
    .join(', ');
  if (names === '') return [];
  const text =
    `prox-ops loads ${names} too, with other parameters, and only one of the two entries takes effect. ` +
    'Remove it from this patch, and set the parameters in talos.kernelModules or talos.kernelArgs.';
  return [new Problem(at, 'modules that prox-ops does not load', names, text)];
}
