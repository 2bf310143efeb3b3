import type { V1LabelSelector } from '@kubernetes/client-node';

/** An entry of `rollout.checks`: either `command`, or `apiVersion`, `kind` and `expr`. */
export interface OwnCheck {
  description?: string | undefined;
  /** How long a node waits for it: seconds, or a duration like `1h30m`. */
  timeout?: number | string | undefined;
  /** A program with its arguments, or a line for `sh`. */
  command?: string | string[] | undefined;
  apiVersion?: string | undefined;
  kind?: string | undefined;
  namespace?: string | undefined;
  name?: string | undefined;
  labelSelector?: V1LabelSelector | undefined;
  expr?: string | undefined;
}

const UNITS: Record<string, number> = { h: 3600, m: 60, s: 1 };

export function timeoutOf({ timeout = 600 }: OwnCheck): number {
  if (typeof timeout === 'number') return timeout;
  const parts = [...timeout.matchAll(/([\d.]+)([hms])/g)];
  return parts.reduce((sum, [, amount, unit = '']) => sum + Number(amount) * (UNITS[unit] ?? 0), 0);
}
