/** A tool is not available. The message says why and what to do. */
export class ToolsError extends Error {
  override readonly name = 'ToolsError';
}

/** The message of an error and its cause. */
export function messageWithCause(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  return error.cause instanceof Error ? `${error.message}: ${error.cause.message}` : error.message;
}
