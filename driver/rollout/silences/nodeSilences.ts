import { escapeRegExp } from 'es-toolkit/string/escapeRegExp';
import type { StackConfig } from '../../../config/schema';
import type { LoggedEvent } from '../../run/events';
import { messageOf } from '../../run/exit';
import type { RunSession } from '../../run/session';
import type { Alertmanager, Matcher } from './alertmanager';

export type SilenceSettings = NonNullable<StackConfig['rollout']['silences']>;

/** Milliseconds. */
export interface SilenceTimes {
  /** A silence ends this long after its last renewal, also if its run was killed. */
  lifetime: number;
  renewal: number;
  /** Alerts need some time to resolve after their node is back. */
  afterwards: number;
}

const TIMES: SilenceTimes = { lifetime: 10 * 60_000, renewal: 60_000, afterwards: 5 * 60_000 };

interface Silenced {
  /** Milliseconds since 1970; 0: at once. Undefined while the node is in progress. */
  endsAt?: number;
  /** In the order of their matchers. */
  ids: string[];
}

/** Silences the alerts of each node while a run changes it. A failure is only logged, and never delays a node. */
export class NodeSilences {
  private readonly nodes = new Map<string, Silenced>();
  private readonly timer: NodeJS.Timeout;
  private last: Promise<void> = Promise.resolve();
  private isQueued = false;
  private isFailing = false;
  private isClosed = false;

  /** @param addresses of the nodes, by name. */
  constructor(
    private readonly session: Pick<RunSession, 'log' | 'runId' | 'holder'>,
    private readonly alertmanager: Alertmanager,
    private readonly settings: Pick<SilenceSettings, 'labels' | 'alerts' | 'match'>,
    private readonly addresses: Record<string, string[]>,
    private readonly times: SilenceTimes = TIMES,
  ) {
    this.timer = setInterval(() => this.queue(), times.renewal).unref();
    session.log.listen((event) => this.add(event));
  }

  /** Ends the silences of nodes that are still out of service: their alerts are real now. Waits `atMost` milliseconds. */
  async close(atMost: number): Promise<void> {
    clearInterval(this.timer);
    for (const silenced of this.nodes.values()) silenced.endsAt ??= 0;
    this.queue();
    let timer: NodeJS.Timeout | undefined;
    await Promise.race([this.last, new Promise((resolve) => (timer = setTimeout(resolve, atMost)))]);
    clearTimeout(timer);
    if (this.nodes.size > 0) this.notice('no answer before the end of the run');
    this.isClosed = true;
  }

  private add(event: LoggedEvent): void {
    if (event.type === 'node.started') this.nodes.set(event.node, { ids: this.nodes.get(event.node)?.ids ?? [] });
    // A rollback may follow a node that is unfinished.
    else if (event.type === 'node.finished' && event.outcome !== 'unfinished') {
      const isUntouched = event.outcome === 'refused' || event.outcome === 'locked';
      const { ids } = this.nodes.get(event.node) ?? {};
      if (ids) this.nodes.set(event.node, { ids, endsAt: isUntouched ? 0 : Date.now() + this.times.afterwards });
    } else return;
    this.queue();
  }

  private queue(): void {
    if (this.isQueued) return;
    this.isQueued = true;
    this.last = this.last.then(async () => {
      this.isQueued = false;
      try {
        for (const [node, silenced] of [...this.nodes]) if (!this.isClosed) await this.send(node, silenced);
        this.isFailing = false;
      } catch (error) {
        this.notice(messageOf(error));
      }
    });
  }

  private async send(node: string, silenced: Silenced): Promise<void> {
    const { holder, runId, log } = this.session;
    const { ids, endsAt = Date.now() + this.times.lifetime } = silenced;
    const isNew = ids.length === 0;
    if (endsAt <= Date.now()) for (const id of ids) await this.alertmanager.expire(id);
    else {
      const silence = { createdBy: holder, comment: `prox-ops changes the node ${node} (run ${runId})`, endsAt };
      for (const [index, matchers] of this.matchersOf(node).entries())
        ids[index] = await this.alertmanager.save({ ...silence, matchers }, ids[index]);
      if (isNew) log.progress('its alerts are silenced in Alertmanager', node);
    }
    if (silenced.endsAt !== undefined && this.nodes.get(node) === silenced) this.nodes.delete(node);
  }

  /** An alert must meet all matchers of a silence, so each label needs a separate one. */
  private matchersOf(node: string): Matcher[][] {
    const { labels, alerts, match } = this.settings;
    const hosts = (this.addresses[node] ?? []).flatMap((one) => (one.includes(':') ? [one, `[${one}]`] : [one]));
    const names = [node, ...hosts];
    const own = [
      ...labels.map((name) => ({ name, value: `${anyOf(names)}(:[0-9]+)?` })),
      ...(alerts.length > 0 ? [{ name: 'alertname', value: anyOf(alerts) }] : []),
    ];
    const common = Object.entries(match).map(([name, value]) => ({ name, value, isRegex: false }));
    return own.map((matcher) => [{ ...matcher, isRegex: true }, ...common]);
  }

  /** Once, until a request succeeds again. */
  private notice(why: string): void {
    if (this.isFailing || this.isClosed) return;
    this.isFailing = true;
    const message = `the silences were not updated: ${why}. The run continues. If this stays, check rollout.silences`;
    this.session.log.emit({ type: 'notice', subject: 'Alertmanager', message });
  }
}

/** Alertmanager anchors the pattern at both ends. People read it there, and `RegExp.escape` writes `work-1` as `\x77ork\x2d1`. */
function anyOf(texts: string[]): string {
  return `(${texts.map(escapeRegExp).join('|')})`;
}
