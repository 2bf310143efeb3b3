import { filledIn, variablesOf } from '../machines/variables';
import { Problem } from '../problem';
import { isQualifiedName, KEY, labelProblems, NAME, VALUE } from '../nodes/labels';
import { taintsOf } from '../values/taints';
import { nodeRule, type StackFileRule } from './rule';

const EFFECTS = ['NoSchedule', 'PreferNoSchedule', 'NoExecute'];

/** Valid labels and taints. Kubernetes refuses others only when the node joins. */
export const LABEL_RULES: StackFileRule[] = [
  nodeRule([], function* (name, { role, host, address, labels }) {
    const values = variablesOf({}, { name, host, address, nics: [] });
    for (const [key, value] of Object.entries(labels))
      yield* labelProblems(['nodes', name, 'labels', key], role, filledIn(key, values), filledIn(value, values));
  }),

  nodeRule([], function* (name, { taints }) {
    for (const { key, value, effect } of taintsOf(taints)) {
      const at = ['nodes', name, 'taints', key];
      if (!isQualifiedName(key)) yield new Problem(at, KEY, key);
      else if (!EFFECTS.includes(effect))
        yield new Problem(at, `value:Effect with one of ${EFFECTS.join(', ')}`, taints[key] ?? '');
      else if (value !== undefined && !NAME.test(value)) yield new Problem(at, VALUE, `"${value}"`);
    }
  }),
];
