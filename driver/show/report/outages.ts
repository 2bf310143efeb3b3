import type { LoggedEvent } from '../../run/events';
import type { Phase } from '../../run/phases';
import type { NodeReport } from '../../run/runReport';

/** Something that only one node can serve, and for how long that node could not. */
export interface MeasuredOutage {
  what: string;
  ms: number;
  /** False: the node was not back when the run ended. */
  isOver: boolean;
}

/** An outage begins with the first of one list of phases, and ends with the last of the other. */
const OF_PODS: [Phase[], Phase] = [['drain'], 'uncordon'];
const OF_API: [Phase[], Phase] = [['last check', 'change'], 'etcd join'];

/** What the preflight has announced as down, with the times of the node's phases. */
export function outagesOf({ name, spans }: NodeReport, events: readonly LoggedEvent[]): MeasuredOutage[] {
  const announced = events
    .flatMap((event) => (event.type === 'preflight' ? event.warnings : []))
    .filter(({ effect, node }) => effect === 'downtime' && node === name)
    .map(({ workload, object, topic }) => [workload ?? object, topic === 'etcd' ? OF_API : OF_PODS] as const);
  return [...new Map(announced)].flatMap(([what, [begins, ends]]) => {
    let ms = 0;
    let since: number | undefined;
    for (const span of spans) {
      if (begins.includes(span.phase)) since ??= Date.parse(span.startedAt);
      if (since === undefined || span.phase !== ends || span.state !== 'finished') continue;
      ms += Date.parse(span.startedAt) + span.ms - since;
      since = undefined;
    }
    if (since === undefined) return ms > 0 ? { what, ms, isOver: true } : [];
    // A step that fails may have undone the drain itself.
    const end = events.findLast((event) => event.type === 'node.finished' && event.node === name) ?? events.at(-1);
    const isOver = end?.type === 'node.finished' && end.outcome !== 'unfinished';
    return { what, ms: ms + Math.max(0, Date.parse(end?.at ?? '') - since), isOver };
  });
}
