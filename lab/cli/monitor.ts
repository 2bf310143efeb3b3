import { resolve } from 'node:path';
import { EXIT } from '../daemon/errors.js';
import { commandFor } from '../daemon/record.js';
import type { Judgement } from '../monitor/index.js';
import type { LabClient } from './client.js';
import { clientOf, clientWith, type Output, type Target } from './context.js';
import { keptServing, type Requests } from '../real/tally.js';
import { requestsText } from './real-view.js';
import { judgementExitCode, judgementText } from './verdict-view.js';

export interface MonitorCommandOptions {
  json?: boolean;
  wait?: boolean;
  announce?: string;
  workersOut?: number;
  scan?: string[];
}

/** Prints the safety monitor's verdict, or announces an expected change to the monitor. */
export async function monitor(target: Target, options: MonitorCommandOptions, { out, data }: Output): Promise<number> {
  const aboutInvariants = options.scan ?? options.announce ?? options.workersOut;
  const client = aboutInvariants === undefined ? clientOf(target) : clientWith('emulated', target);
  for (const path of options.scan ?? []) await client.ask('POST', '/monitor/scan', { path: resolve(path) });
  if (options.announce !== undefined) {
    await client.ask('POST', '/monitor/announce', { what: options.announce });
    out(`announced to the monitor: ${options.announce}`);
    return EXIT.done;
  }
  if (options.workersOut !== undefined) {
    await client.ask('POST', '/monitor/workers-out', { count: options.workersOut });
    out(
      `the monitor now allows up to ${options.workersOut} ${options.workersOut === 1 ? 'worker' : 'workers'} out of service at the same time`,
    );
    return EXIT.done;
  }
  if (options.wait) await client.ask('POST', '/monitor/wait');
  if (options.wait && client.record.machines && !options.json) {
    out('Counting requests to the API at the VIP, to a replicated application and to DNS.');
    return EXIT.done;
  }
  const { value, text, exitCode } = await verdictOf(client);
  if (options.json) data(JSON.stringify(value, undefined, 2));
  else out(text);
  return exitCode;
}

/** The invariants of a lab with emulated machines, or the failed requests of one with real machines. */
export async function verdictOf(client: LabClient): Promise<{ value: object; text: string; exitCode: number }> {
  if (!client.record.machines) {
    const value = await client.ask<Judgement>('GET', '/monitor');
    return { value, text: judgementText(value), exitCode: judgementExitCode(value) };
  }
  const value = await client.ask<Requests>('GET', '/requests');
  if (value.counts.vip.sent === 0)
    return {
      value,
      text: `No request was sent yet. Start with: ${commandFor('monitor --wait', client.record.name)}`,
      exitCode: EXIT.unproven,
    };
  return { value, text: requestsText(value), exitCode: keptServing(value) ? EXIT.done : EXIT.failed };
}
