import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import type { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import type { Callback, CommandMessage, ScriptAnswer } from '../run/script';
import type { NextNode, RunEvent } from '../run/results';

export interface Listeners extends Partial<Record<Callback, ((argument: never) => unknown) | undefined>> {
  onEvent?: ((event: RunEvent) => unknown) | undefined;
  onWarning?: ((line: string) => unknown) | undefined;
  signal?: AbortSignal | undefined;
}

export type ScriptStop = { by: 'signal'; reason: unknown } | { by: Callback; node: string | undefined };

export interface EndedCommand {
  /** Null if a signal has ended it. */
  code: number | null;
  signal: NodeJS.Signals | null;
  stdout: string;
  stderr: string[];
  events: RunEvent[];
  error?: Extract<CommandMessage, { type: 'error' }>;
  /** The first way in which the script has asked it to stop. */
  stop?: ScriptStop;
}

const CALLBACKS: Callback[] = ['confirm', 'beforeNode', 'afterNode'];

const STOPPED: ScriptAnswer = { refusal: 'the script has stopped it' };

/**
 * Runs `prox-ops` as a child process, and connects it with the callbacks of a script. The command sets variables, handles
 * signals and may exit, and none of that must reach the script.
 */
export class CommandProcess {
  private readonly child: ChildProcess;
  private readonly seen: Pick<EndedCommand, 'stderr' | 'events' | 'error' | 'stop'> = { stderr: [], events: [] };
  private readonly thrown: unknown[] = [];
  private isStopping = false;
  /** The command waits for a callback. */
  isAsking = false;

  constructor(
    args: string[],
    env: NodeJS.ProcessEnv,
    private readonly listeners: Listeners,
  ) {
    const callbacks = CALLBACKS.filter((name) => listeners[name]).join(',');
    // In its own process group, it does not get the terminal's Ctrl-C in addition to the one that the script passes on.
    this.child = spawn(process.execPath, [require.resolve('../cli/script/main.js'), callbacks, ...args], {
      env,
      detached: true,
      stdio: ['ignore', 'pipe', 'pipe', 'ipc'],
    });
  }

  /** @throws what a callback has thrown, once the command has stopped. */
  async ended(): Promise<EndedCommand> {
    const { child, listeners, seen } = this;
    await once(child, 'spawn');
    child.on('message', (message: CommandMessage) => this.receive(message));
    createInterface({ input: child.stderr as Readable }).on('line', (line) => {
      seen.stderr.push(line);
      void this.guarded(() => listeners.onWarning?.(line));
    });
    listeners.signal?.addEventListener('abort', this.abort);
    if (listeners.signal?.aborted) this.abort();
    try {
      const closed = once(child, 'close') as Promise<[number | null, NodeJS.Signals | null]>;
      const [[code, signal], stdout] = await Promise.all([closed, text(child.stdout as Readable)]);
      if (this.thrown.length > 0) throw this.thrown[0];
      return { code, signal, stdout, ...seen };
    } finally {
      listeners.signal?.removeEventListener('abort', this.abort);
    }
  }

  private readonly abort = (): void => {
    this.seen.stop ??= { by: 'signal', reason: this.listeners.signal?.reason };
    this.stop();
  };

  /** Only once: a second signal would stop the run with a node out of service. */
  private stop(): void {
    if (this.isStopping) return;
    this.isStopping = true;
    this.child.kill('SIGTERM');
    this.answer(STOPPED);
  }

  private receive(message: CommandMessage): void {
    if (message.type === 'error') this.seen.error = message;
    else if (message.type === 'question') void this.ask(message.callback, message.argument);
    else {
      this.seen.events.push(message.event);
      void this.guarded(() => this.listeners.onEvent?.(message.event));
    }
  }

  private async ask(callback: Callback, argument: unknown): Promise<void> {
    this.isAsking = true;
    if (this.isStopping) return this.answer(STOPPED);
    const answer = await this.guarded(() => this.listeners[callback]?.(argument as never));
    if (answer !== true) this.seen.stop ??= { by: callback, node: (argument as Partial<NextNode>).name };
    this.answer(answer === true ? {} : { refusal: `${callback} did not return true` });
  }

  /** A callback may return long after the run has stopped waiting for it. */
  private answer(answer: ScriptAnswer): void {
    if (!this.isAsking) return;
    this.isAsking = false;
    // If the command has died meanwhile, its exit says so.
    this.child.send(answer, () => undefined);
  }

  /** An error in a callback must not end the script while a node is out of service. */
  private async guarded(callback: () => unknown): Promise<unknown> {
    try {
      return await callback();
    } catch (error) {
      this.thrown.push(error);
      this.stop();
      return undefined;
    }
  }
}
