import { uniqBy } from 'es-toolkit/array/uniqBy';
import { failingLogs, lastError, type LogEnd } from '@prox-ops/operations/checks/nodeLogs';
import { clusterPorts } from '../../engine/access/ports';
import { printable } from '../../run/format';
import { secrets } from '../../run/secretFilter';
import { bestEffort } from '../common/bestEffort';
import type { Session } from '../common/run';
import { nodeInputs } from './runningNode';

/** The node is out of service meanwhile. The timeout holds for finding the logs, and again for reading them. */
const LIMITS = { lines: 200, timeout: 8_000 };
const MOST_QUOTES = 3;
const LONGEST_QUOTE = 400;

/** A rollback reboots or deletes the machine, and its logs are only in memory. Never throws: the rollback must follow. */
export async function keepEvidence({ stack, log }: Session, name: string): Promise<void> {
  const keep = async (): Promise<void> => {
    const { clock, deps } = clusterPorts(stack);
    const { access, settings, node } = (await nodeInputs(stack, name)).inputs;
    // The failure may have taken the Kubernetes API down, so its requests are not repeated.
    const session = await deps.connect({ ...access, down: true }, clock);
    const found = await failingLogs({ session, access, settings, clock }, name, node.address, LIMITS);
    for (const { source, command } of found.filter((end) => end.command !== undefined).slice(0, MOST_QUOTES))
      log.progress(`the container ${source} fails. While its pod exists, this shows its log: ${command}`, name);
    const logs = found.filter((end) => end.command === undefined).map(withoutSecrets);
    if (logs.every(({ lines }) => lines.length === 0)) return;
    for (const quote of quotes(logs)) log.progress(quote, name);
    log.progress(`the ends of its failing logs are saved in ${log.attach(name, logs.map(textOf).join('\n'))}`, name);
  };
  await bestEffort(log, name, keep, 'Its logs were not saved before the rollback.');
}

/** All lines at once, because a key has several. */
function withoutSecrets(end: LogEnd): LogEnd {
  const text = secrets.clean(end.lines.join('\n'));
  return { ...end, lines: text === '' ? [] : text.split('\n').map(printable) };
}

function quotes(logs: LogEnd[]): string[] {
  const errors = logs.flatMap((end) => {
    const line = lastError(end);
    return line === undefined ? [] : { source: end.source, line };
  });
  return uniqBy(errors, ({ line }) => line)
    .slice(0, MOST_QUOTES)
    .map(({ source, line }) => {
      const quote = line.length > LONGEST_QUOTE ? `${line.slice(0, LONGEST_QUOTE)}...` : line;
      return `the last error in the log of ${source} is: ${quote}`;
    });
}

function textOf({ source, lines, trouble }: LogEnd): string {
  return [`==> ${source} <==`, ...(trouble === undefined ? lines : [`It could not be read: ${trouble}`]), ''].join(
    '\n',
  );
}
