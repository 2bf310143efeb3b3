import type { Taint } from '@prox-ops/operations/node/taints';

/** @param taints as the stack file has them: `key: value:Effect` or `key: Effect`. */
export function taintsOf(taints: Record<string, string>): Taint[] {
  return Object.entries(taints).map(([key, text]) => {
    const [, value = '', effect = ''] = /^(.*?):?([^:]*)$/.exec(text) ?? [];
    return { key, ...(value !== '' && { value }), effect };
  });
}
