import { z } from 'zod';
import { printable } from '../../run/format';
import type { AlertmanagerTransport } from './transport';

export interface Matcher {
  name: string;
  value: string;
  isRegex: boolean;
}

export interface Silence {
  matchers: Matcher[];
  createdBy: string;
  comment: string;
  /** Milliseconds since 1970. */
  endsAt: number;
}

/** Alertmanager moves a start in the past to its own time, so the silence is active also if our clock is ahead. */
const CLOCK_ERROR = 5 * 60_000;

const stored = z.object({ startsAt: z.string(), status: z.object({ state: z.string() }) });
const created = z.object({ silenceID: z.string() });

/** The silences of Alertmanager's API v2. */
export class Alertmanager {
  /** @param login USER:PASSWORD, or a bearer token. */
  constructor(
    private readonly transport: AlertmanagerTransport,
    private readonly login?: string,
  ) {}

  /** Changes the end of the silence `id`. Creates one if that has expired, or was lost with its pod. @returns its id. */
  async save(silence: Silence, id?: string): Promise<string> {
    const start = id === undefined ? undefined : await this.startOf(id);
    // With another start, Alertmanager would replace the silence.
    const kept = start === undefined ? { startsAt: new Date(Date.now() - CLOCK_ERROR) } : { id, startsAt: start };
    const body = { ...silence, ...kept, endsAt: new Date(silence.endsAt) };
    return parsed(created, await this.call('POST', 'silences', JSON.stringify(body))).silenceID;
  }

  async expire(id: string): Promise<void> {
    if ((await this.startOf(id)) !== undefined) await this.call('DELETE', `silence/${encodeURIComponent(id)}`);
  }

  /** Undefined if it has expired or does not exist. */
  private async startOf(id: string): Promise<string | undefined> {
    const text = await this.call('GET', `silence/${encodeURIComponent(id)}`);
    const silence = text === undefined ? undefined : parsed(stored, text);
    return silence?.status.state === 'expired' ? undefined : silence?.startsAt;
  }

  /** @returns undefined for a silence that does not exist. */
  private async call(method: string, path: string, body?: string): Promise<string | undefined> {
    const headers = {
      ...(body !== undefined && { 'content-type': 'application/json' }),
      ...(this.login !== undefined && { authorization: authorization(this.login) }),
    };
    const { status, text } = await this.transport({ method, path: `/api/v2/${path}`, headers }, body);
    if (status === 404 && method !== 'POST') return undefined;
    if (status !== 200) throw new Error(`Alertmanager answered ${status} ${printable(text).slice(0, 200)}`.trim());
    return text;
  }
}

function authorization(login: string): string {
  return login.includes(':') ? `Basic ${Buffer.from(login).toString('base64')}` : `Bearer ${login}`;
}

function parsed<T>(shape: z.ZodType<T>, text = ''): T {
  try {
    return shape.parse(JSON.parse(text));
  } catch {
    throw new Error(`the answer is not one of Alertmanager: ${printable(text).slice(0, 80)}`);
  }
}
