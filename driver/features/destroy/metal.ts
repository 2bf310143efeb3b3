import { TalosError } from '@prox-ops/operations/clients/talos';
import { resetCommand } from '@prox-ops/operations/node/metal';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import type { Stack } from '@pulumi/pulumi/automation';
import type { StackState } from '../../engine/state/state';
import { Blocked } from '../../run/exit';
import { talosOf } from '../../engine/access/clients';

/**
 * A teardown only forgets a node without a VM. Its pods and its etcd member would keep running, and nothing would manage them.
 * @throws Blocked while such a machine still belongs to the cluster and answers.
 */
export async function refuseRunningMachines(stack: Stack, state: StackState): Promise<void> {
  const nodes = state.joinedNodes().filter(({ metal }) => metal);
  if (nodes.length === 0) return;
  const talos = await talosOf(stack);
  const mayRun = (error: unknown): boolean =>
    !(error instanceof TalosError && ['unreachable', 'foreign'].includes(error.trouble));
  const answers = await Promise.all(nodes.map(({ address }) => talos.version(address).then(() => true, mayRun)));
  const running = nodes.filter((_, index) => answers[index]);
  if (running.length === 0) return;
  throw new Blocked(
    [
      'The cluster was not destroyed, because machines without a VM still run in it, and prox-ops never resets those. ' +
        `Save etcd with ${proxOps('snapshot')}, then switch them off or erase their system disks:`,
      ...running.map((node) => `  ${node.name}: ${resetCommand(node)}`),
    ].join('\n'),
  );
}
