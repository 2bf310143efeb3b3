import { forever } from '../waiting.js';
import type { Send } from '../context.js';

/** Sends messages to a stream in order. */
export class SendQueue {
  private sent: Promise<void> = Promise.resolve();

  constructor(private readonly send: Send) {}

  add(message: object): void {
    this.sent = this.sent.then(() => this.send(message));
    // The error also ends the stream, which `until` reports.
    this.sent.catch(() => undefined);
  }

  /**
   * Waits until the signal is aborted, then until all messages are sent, because clients wait for a machine's last
   * events.
   * @throws the signal's reason.
   */
  async until(signal: AbortSignal): Promise<never> {
    try {
      return await forever(signal);
    } finally {
      await this.sent.catch(() => undefined);
    }
  }
}
