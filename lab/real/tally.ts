export type Target = 'vip' | 'service' | 'dns';

export interface Result {
  target: Target;
  /** The node that asked. */
  from?: string;
  error?: string;
}

/** What the request loops have seen. */
export interface Requests {
  counts: Record<Target, { sent: number; failed: number }>;
  /** The longest time without an answer of the API at the VIP, in milliseconds. */
  vipAway: number;
  /** The first ones of each target, with their time in ISO 8601. */
  failures: (Result & { at: string })[];
}

/** Milliseconds between two requests to the VIP. */
export const VIP_INTERVAL = 250;
/** Milliseconds that the API may be away during a rollout. */
export const VIP_AWAY_LIMIT = 2_000;
const KEPT_FAILURES = 5;

/** Whether a rollout kept the cluster in service. */
export function keptServing({ counts, vipAway }: Requests): boolean {
  const asked = Object.values(counts).every(({ sent }) => sent > 0);
  return asked && counts.service.failed + counts.dns.failed === 0 && vipAway <= VIP_AWAY_LIMIT;
}

export class Tally {
  readonly requests: Requests = {
    counts: { vip: { sent: 0, failed: 0 }, service: { sent: 0, failed: 0 }, dns: { sent: 0, failed: 0 } },
    vipAway: 0,
    failures: [],
  };
  private unanswered = 0;

  /** Counts requests instead of reading a clock, so that a pause of the lab itself is not taken for one of the API. */
  askingVip(): void {
    this.requests.vipAway = Math.max(this.requests.vipAway, this.unanswered++ * VIP_INTERVAL);
  }

  add(result: Result): void {
    const { counts, failures } = this.requests;
    counts[result.target].sent++;
    if (result.error !== undefined) {
      counts[result.target].failed++;
      if (counts[result.target].failed <= KEPT_FAILURES) failures.push({ ...result, at: new Date().toISOString() });
    } else if (result.target === 'vip') this.unanswered = 0;
  }
}
