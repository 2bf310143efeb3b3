import { holds, type Node } from '../clients/kubernetesObjects.js';
import { type Check, type CheckContext, isChecked, verdict, symptom, type CheckRound } from './check.js';
import type { Finding } from '../runtime/findings/finding.js';
import { etcdCheck, etcdState, type State } from './etcdCheck.js';
import { proxOps } from '../runtime/findings/remedy.js';
import { counted, named } from '../runtime/words.js';

/** Conditions that mean a problem when their status is True. */
export const PRESSURES = ['MemoryPressure', 'DiskPressure', 'PIDPressure', 'NetworkUnavailable'];

export function pressuresOn(node: Node): string[] {
  return PRESSURES.filter((type) => holds(node, type));
}

/** Its change may be a repair. @param node undefined if Kubernetes does not list it. */
export function isBroken(node: Node | undefined): boolean {
  return !node || !holds(node, 'Ready') || pressuresOn(node).length > 0;
}

export const kubernetesNodesCheck: Check = {
  id: 'nodes',
  describe: 'every node is Ready, without pressure, and not cordoned by prox-ops',
  how: 'Kubernetes: conditions of every Node',
  run: async (ctx) => {
    const { problems, good } = await nodesState(ctx);
    return verdict(problems, 'all nodes Ready', good);
  },
};

/** The nodes in Kubernetes, and the control planes in etcd. */
export const nodesCheck: Check = {
  id: 'nodes',
  describe: `${kubernetesNodesCheck.describe}; ${etcdCheck.describe}`,
  how: `${kubernetesNodesCheck.how}; ${etcdCheck.how}`,
  run: async (ctx) => {
    const [nodes, etcd] = await Promise.all([nodesState(ctx), etcdState(ctx)]);
    const expected = `all nodes Ready, ${ctx.access.controlPlanes.length} healthy etcd voters`;
    return verdict([...nodes.problems, ...etcd.problems], expected, `${nodes.good}, ${etcd.good} in etcd`);
  },
};

async function nodesState(ctx: CheckRound): Promise<State> {
  const all = await ctx.view.nodes();
  const nodes = all.filter(({ metadata }) => isChecked(ctx, metadata.name));
  const problems: (string | Finding)[] = nodes.flatMap((node) => {
    const { name } = node.metadata;
    const wrong = (text: string, message = `${text}.`): Finding[] => [{ ...symptom(text, message), node: name }];
    if (!holds(node, 'Ready')) return wrong(`${name} is not Ready`);
    // A person may keep a node cordoned in a healthy cluster. But that node is not in service.
    const manualCordon = ctx.only !== undefined && node.spec?.unschedulable === true ? ['cordoned'] : [];
    const cordoned = cordonedByUs(node) ? ['cordoned by prox-ops'] : manualCordon;
    const why = [...pressuresOn(node), ...cordoned];
    const states = [...pressuresOn(node).map((one) => `reports ${one}`), ...cordoned.map((one) => `is ${one}`)];
    return why.length > 0 ? wrong(`${name}: ${why.join(', ')}`, `${name} ${named(states)}.`) : [];
  });
  if (nodes.length === 0) problems.push(`Kubernetes has no ${ctx.only === undefined ? 'nodes' : `node ${ctx.only}`}`);
  else problems.push(...unregistered(ctx, all));
  return { problems, good: `${ctx.only ?? counted(nodes.length, 'node')} Ready` };
}

function unregistered(ctx: CheckContext, nodes: Node[]): Finding[] {
  return (ctx.members ?? [])
    .filter((name) => isChecked(ctx, name) && !nodes.some(({ metadata }) => metadata.name === name))
    .map((name) =>
      symptom(
        `Kubernetes has no node ${name}`,
        `Kubernetes has no node ${name}. To see what to do: ${proxOps('status')}`,
      ),
    );
}

/** Set to the run's id when prox-ops cordons a node. Nodes without it were cordoned by a person and stay cordoned. */
export const CORDONED_BY = 'prox-ops.io/cordoned-by';

export function cordonedByUs(node: Node): boolean {
  return node.metadata.annotations?.[CORDONED_BY] !== undefined;
}
