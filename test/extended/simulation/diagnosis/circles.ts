import assert from 'node:assert/strict';
import type { Diagnosed } from '@prox-ops/operations/diagnosis/cause';
import type { ProxmoxHistory } from '../../../simulation/histories/proxmoxHistory';
import { product } from '../../../simulation/product';

const { readHealth, healthReportText } = product('build/driver/cli/commands/health');

/** Steps that only explain, or that may change nothing. */
const MAY_NOT_HELP =
  /\blogs?\b|prox-ops health|journalctl|\brestart (it|its|the|those|that|\w+\d)\b|qm (reset|reboot)/gi;
/** A later sentence that says what to do then. */
const WHAT_FOLLOWS = /[.\n] ?(If|Otherwise)\b|if the restart does not help/;

/** Asserts for each present cause that a log or a restart is not its last word, and that no command advises itself. */
export async function assertNoCircle(site: ProxmoxHistory): Promise<void> {
  const { status, situation } = await site.readStatus();
  const causes: Diagnosed[] = status?.causes ?? situation?.causes ?? [];
  for (const { cause, next } of causes) {
    const last = [...next.text.matchAll(MAY_NOT_HELP)].at(-1);
    if (last) assert.match(next.text.slice(last.index), WHAT_FOLLOWS, `${cause.kind} ends with:\n${next.text}`);
    assert.notEqual(next.command?.[1], 'status', `status advises itself for ${cause.kind}`);
  }
  for (const node of new Set(causes.flatMap(({ next }) => /prox-ops health (\S+)/.exec(next.text)?.[1] ?? []))) {
    const printed = await site.read('health', async ({ stack }) => healthReportText(await readHealth(stack, { node })));
    assert.ok(!printed.includes(`prox-ops health ${node}`), `health advises itself:\n${printed}`);
  }
}
