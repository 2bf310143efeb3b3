/** Exit codes of `prox-ops lab`; its help documents them. */
export const EXIT = {
  done: 0,
  failed: 1,
  usage: 2,
  notRunning: 3,
  occupied: 4,
  unproven: 5,
} as const;

/** An error that the user can fix. The message says what happened, why, and what to do. */
export class LabError extends Error {
  constructor(
    message: string,
    readonly exitCode: number = EXIT.failed,
    options?: ErrorOptions,
  ) {
    super(message, options);
    this.name = 'LabError';
  }
}
