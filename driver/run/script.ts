import type { PublishedFinding } from '@prox-ops/operations/runtime/findings/published';
import type { LoggedEvent } from './events';
import { ExitCode } from './exit';

/* What passes between a script (driver/api) and the command that it has started. Both are of the same release. */

/** The callbacks of a script that a run waits for. */
export type Callback = 'confirm' | 'beforeNode' | 'afterNode';

export type CommandMessage =
  | { type: 'event'; event: LoggedEvent }
  | { type: 'question'; callback: Callback; argument: unknown }
  | { type: 'error'; message: string; findings: PublishedFinding[] };

/** The answer to the open question. A run asks one at a time. */
export interface ScriptAnswer {
  /** A clause that can follow "because". Absent: the script agrees. */
  refusal?: string;
}

/** The script that has started this command through `prox-ops/driver`. It takes the place of the person at the terminal. */
export class CallingScript {
  private beforeExit: (() => void) | undefined;
  /** Ends the open question. */
  private settle: ((refusal: string | undefined) => void) | undefined;

  constructor(private readonly callbacks: string[]) {
    // No one would read what the run does next. It ends like one that was killed, so the next one resumes it.
    const end = (): never => {
      this.beforeExit?.();
      process.exit(ExitCode.interrupted);
    };
    if (!process.connected) end();
    // While the run waits for an answer, it is between two nodes, and can stop cleanly.
    process.once('disconnect', () => (this.settle ? this.settle('the script has ended') : end()));
    process.on('message', ({ refusal }: ScriptAnswer) => this.settle?.(refusal));
    process.channel?.unref();
  }

  has(callback: Callback): boolean {
    return this.callbacks.includes(callback);
  }

  send(message: CommandMessage): void {
    // Without a callback, a closed channel would throw before `disconnect` ends the run.
    process.send?.(message, () => undefined);
  }

  /**
   * @param signal ends the wait for a script that does not answer.
   * @returns why the script refuses; undefined if it agrees.
   */
  async ask(callback: Callback, argument: unknown, signal?: AbortSignal): Promise<string | undefined> {
    const stop = (): void => this.settle?.('it was asked to stop');
    const answered = new Promise<string | undefined>((resolve) => (this.settle = resolve));
    signal?.addEventListener('abort', stop);
    process.channel?.ref();
    if (signal?.aborted) stop();
    else this.send({ type: 'question', callback, argument });
    const refusal = await answered;
    this.settle = undefined;
    signal?.removeEventListener('abort', stop);
    process.channel?.unref();
    return refusal;
  }

  /** @param act runs when the script has died, right before this process ends. */
  whenGone(act: (() => void) | undefined): void {
    this.beforeExit = act;
  }
}

let script: CallingScript | undefined;

/** Call it before the command starts. @param callbacks those that the script has passed. */
export function connectScript(callbacks: string[]): void {
  script = new CallingScript(callbacks);
}

/** Undefined if the command was started in any other way. */
export function callingScript(): CallingScript | undefined {
  return script;
}
