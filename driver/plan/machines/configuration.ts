import type { OptionDifference } from '@prox-ops/operations/vmOptions/vmDifferences';
import { decryptedValues } from '../../../config/reading/sops';
import { INTERFACES } from '@prox-ops/operations/talosForm/mainDocument';
import {
  editsFor,
  lossIn,
  onlyIn,
  patchesFrom,
  type PatchStep,
  type ValueChange,
} from '@prox-ops/operations/talosForm/valueChanges';
import { HIDDEN, oneLine, withoutSecrets } from './shown';

/**
 * A change of the machine configuration, without its secrets.
 * @param encrypted the values that the stack file has as secrets.
 */
export function differenceOf(node: string, change: ValueChange, encrypted: string[] = []): OptionDifference {
  const { name: setting, live, next } = change;
  const isList = Array.isArray(live);
  const { vanishes, isIntended } = lossIn(change);
  const texts = JSON.stringify([live, next]);
  // A text that was removed from the stack file may have been encrypted there.
  const wasRemoved = vanishes && isIntended && (next === undefined || (isList && onlyIn(next, live).length === 0));
  const isEncrypted = encrypted.some((text) => texts.includes(JSON.stringify(text))) || hasDecrypted([live, next]);
  const shown = (value: unknown, hides: boolean): string | undefined => {
    if (value === undefined) return undefined;
    return hides ? HIDDEN : oneLine(withoutSecrets(value, wholePath(change)));
  };
  const values = {
    live: shown(live, isEncrypted || (wasRemoved && texts.includes('"'))),
    next: shown(next, isEncrypted),
  };
  return { setting, ...values, vanishes, isIntended, ...toKeep(node, change, isEncrypted) };
}

function wholePath({ document, nic, path }: PatchStep): string[] {
  const { kind } = document;
  return [...(nic ? INTERFACES : typeof kind === 'string' ? [kind] : []), ...path];
}

function hasDecrypted(value: unknown): boolean {
  if (typeof value === 'string' || typeof value === 'number') return decryptedValues().has(String(value));
  return typeof value === 'object' && value !== null && Object.values(value).some(hasDecrypted);
}

/** Settings that prox-ops writes from a key of the stack file. A patch would fix the value of one node for good. */
const OWN_KEYS: [setting: RegExp, key: string][] = [
  [/^machine\.network\.nameservers$/, 'cluster.nameservers'],
  [/^machine\.time\.servers$/, 'cluster.timeServers'],
];

function toKeep(node: string, change: ValueChange, isEncrypted: boolean): Pick<OptionDifference, 'toKeep' | 'edit'> {
  const { name, live, path } = change;
  const own = OWN_KEYS.find(([setting]) => setting.test(name));
  if (own && live !== undefined && !isEncrypted) {
    const edit = { key: name.replace(...own), value: withoutSecrets(live, path) };
    return { toKeep: `set ${edit.key}: ${oneLine(edit.value)}`, edit };
  }
  const edits = editsFor(change).map(({ value, ...place }) => ({
    ...place,
    value: isEncrypted && value !== undefined ? HIDDEN : withoutSecrets(value, wholePath(place)),
  }));
  const edit = { key: `nodes.${node}.patches`, value: patchesFrom(edits), appends: true as const };
  const advice = `add to ${edit.key}: ${edit.value.map(oneLine).join(', ')}`;
  if (advice.includes(HIDDEN)) return { toKeep: `${advice} (talosctl get machineconfig -o yaml shows what is hidden)` };
  return { toKeep: advice, edit };
}
