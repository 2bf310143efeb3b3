import { withoutDecrypted } from '../reading/sops';
import { mapping } from '../reading/values';
import { labelProblems } from '../nodes/labels';
import type { Failure, Machine } from './machine';

/** The rules for `nodes.NAME.labels`, on the merged configuration. Talos sets all labels of a node in one request. */
export function refusedLabels({ node, setting, placeOf }: Machine): Failure[] {
  return Object.entries(mapping(setting('machine.nodeLabels'))).flatMap(([key, value]) =>
    // A secret that is still encrypted is no text.
    labelProblems([], node.role, key, typeof value === 'string' ? value : '').map(({ expected }): Failure => {
      const label = withoutDecrypted(key);
      return {
        certain: 'unless it has booted',
        at: placeOf(key, 'machine.nodeLabels'),
        expected,
        found: label,
        message: (nodes) =>
          `${nodes} would get no label from Talos, because Kubernetes refuses ${label}. It needs ${expected}.`,
        remedy: 'Correct or remove it. A label in a domain of Kubernetes can be set with kubectl label node.',
      };
    }),
  );
}
