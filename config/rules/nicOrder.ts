import { Problem } from '../problem';
import { nodesOf, rule, type Rule } from './rule';

export const NIC_ORDER_RULES: Rule[] = [
  rule(['nodes'], (config) =>
    nodesOf(config).flatMap(([name, { nicOrder = [], networks, trunk }]) => {
      const nics = [...Object.keys(networks), ...(trunk ? ['trunk'] : [])];
      const expected = `a further NIC of the node (${nics.join(', ') || 'it has none'}), each only once`;
      return nicOrder
        .filter((nic, index) => !nics.includes(nic) || nicOrder.indexOf(nic) < index)
        .map((nic) => new Problem(['nodes', name, 'nicOrder'], expected, nic));
    }),
  ),
];
