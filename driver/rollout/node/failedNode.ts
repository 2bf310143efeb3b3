import { ClusterView } from '@prox-ops/operations/cluster/view';
import type { LogEnd } from '@prox-ops/operations/diagnosis/signs/machine';
import { clusterPorts } from '../../engine/access/ports';
import { StackView } from '../../engine/view';
import { readStackSigns } from '../../plan/drift/signs';
import { bestEffort } from '../common/bestEffort';
import type { Session } from '../common/run';

const MOST_COMMANDS = 3;

/**
 * Logs what the systems report after the change of a node has failed. Never throws, because its recovery must follow.
 * @returns a function that saves its logs. They are only in memory, and a rollback reboots or deletes the machine.
 */
export async function showSigns({ stack, log }: Session, name: string): Promise<() => void> {
  let logs: LogEnd[] = [];
  const show = async (): Promise<void> => {
    const view = new StackView(stack);
    const { clock, deps } = clusterPorts(stack);
    const access = await view.access();
    // The failure may have taken the Kubernetes API down, so its requests are not repeated.
    const cluster = new ClusterView(await deps.connect({ ...access, down: true }, clock), access.controlPlanes);
    const { signs, ...found } = await readStackSigns(view, { nodes: [name] }, cluster);
    logs = found.logs.get(name) ?? [];
    if (signs.length > 0) log.emit({ type: 'node.signs', node: name, signs });
  };
  await bestEffort(log, name, show, 'What the systems report about it was not read.');
  return () => {
    for (const { source, command } of logs.filter((end) => end.command !== undefined).slice(0, MOST_COMMANDS))
      log.progress(`the container ${source} fails. While its pod exists, this shows its log: ${command}`, name);
    const read = logs.filter((end) => end.command === undefined);
    if (read.some(({ lines }) => lines.length > 0))
      log.progress(`the ends of its failing logs are saved in ${log.attach(name, read.map(textOf).join('\n'))}`, name);
  };
}

function textOf({ source, lines, trouble }: LogEnd): string {
  const body = trouble === undefined ? lines : [`It could not be read: ${trouble}`];
  return [`==> ${source} <==`, ...body, ''].join('\n');
}
