import type { KubeObject } from '../clients/kubernetesObjects.js';
import type { Mapping } from '../runtime/values.js';
import { covers } from './covers.js';

/** A set of fields, in Kubernetes' format FieldsV1: `f:NAME` for a field, `k:{KEYS}` for an entry of a list. */
interface Fields {
  [key: string]: Fields | undefined;
}

/** machined, and `talosctl upgrade-k8s` before 1.13, which has the name of its file. */
const TALOS = /^talos(ctl.*)?$/;

/** What Talos wants, without the fields of the live object that a person or another program has set. */
export function withoutForeignFields<T extends KubeObject>(wanted: T, live: KubeObject | undefined): T {
  return (live?.metadata.managedFields ?? [])
    .filter(({ manager = '', subresource }) => !TALOS.test(manager) && subresource !== 'status')
    .reduce((rest, { fieldsV1 = {} }) => without(rest, fieldsV1) as T, wanted);
}

/** Whether Talos has created the object, and no other manager has set one of the fields that `wanted` has. */
export function isOnlyOfTalos(wanted: KubeObject, live: KubeObject): boolean {
  const isOfTalos = live.metadata.managedFields?.some(({ manager = '' }) => TALOS.test(manager)) === true;
  return isOfTalos && covers(withoutForeignFields(wanted, live), wanted);
}

function without(value: unknown, fields: Fields): unknown {
  if (Array.isArray(value)) return (value as Mapping[]).map((entry) => entryWithout(entry, fields));
  if (typeof value !== 'object' || value === null) return value;
  const entries = Object.entries(value as Mapping).flatMap(([name, part]): [string, unknown][] => {
    const owned = fields[`f:${name}`];
    if (!owned) return [[name, part]];
    return Object.keys(owned).length === 0 ? [] : [[name, without(part, owned)]];
  });
  return Object.fromEntries(entries);
}

/** An entry keeps the keys that identify it. The API server may have added one as a default, such as a port's protocol. */
function entryWithout(entry: Mapping, fields: Fields): unknown {
  for (const [id, owned = {}] of Object.entries(fields)) {
    if (!id.startsWith('k:')) continue;
    const keys = JSON.parse(id.slice(2)) as Mapping;
    if (Object.entries(keys).every(([key, value]) => (entry[key] ?? value) === value))
      return { ...(without(entry, owned) as Mapping), ...keys };
  }
  return entry;
}
