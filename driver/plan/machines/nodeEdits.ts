import type { NodeEdit } from '@prox-ops/operations/preflight/rules/pods/placement';
import { taintsOf } from '../../../config/values/taints';
import type { ValueChange } from '@prox-ops/operations/talosForm/valueChanges';

/** What these changes of a machine configuration do to the Node. A worker has its taints as a setting of the kubelet. */
export function nodeEditOf(changes: ValueChange[]): NodeEdit {
  const texts = (key: string): [string, string | undefined][] =>
    changes
      .filter(({ name }) => name.startsWith(`machine.${key}.`))
      .map(({ path, next }) => [path.at(-1) ?? '', typeof next === 'string' ? next : undefined]);
  const ofKubelet = changes.find(({ name }) => name === 'machine.kubelet.extraConfig.registerWithTaints')?.next;
  const ofTalos = texts('nodeTaints').flatMap(([key, text]) => (text === undefined ? [] : taintsOf({ [key]: text })));
  return {
    taints: [...ofTalos, ...(Array.isArray(ofKubelet) ? (ofKubelet as NodeEdit['taints']) : [])],
    labels: Object.fromEntries(texts('nodeLabels')),
  };
}
