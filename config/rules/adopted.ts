import { Problem } from '../problem';
import { claimedTwice, nodesOf, rule, ruleOnAllNodes, type Rule } from './rule';

/** Every adopted node is in the stack file, and no template has the VM id of a node or of another template. */
export const ADOPTED_RULES: Rule[] = [
  ruleOnAllNodes(['adopted', 'nodes'], function* ({ adopted, nodes }) {
    for (const name of Object.keys(adopted.nodes))
      if (!(name in nodes))
        yield new Problem(
          ['adopted', 'nodes', name],
          'the name of a node',
          'no such node',
          `${name} is listed as adopted, but prox-ops:nodes has no such node. Remove this entry, too.`,
        );
  }),
  rule(['adopted', 'nodes'], (config) => {
    const nodes = nodesOf(config).map(([name, { vmId }]) => ({ at: ['nodes'], value: vmId, owner: `node ${name}` }));
    const templates = Object.entries(config.adopted.templates).map(([key, { vmId }]) => ({
      at: ['adopted', 'templates', key, 'vmId'],
      value: vmId,
      owner: `template ${key}`,
    }));
    // Two nodes with one id are a problem of another rule.
    return [...claimedTwice('VM id', [...nodes, ...templates])].filter(({ at }) => at[0] === 'adopted');
  }),
];
