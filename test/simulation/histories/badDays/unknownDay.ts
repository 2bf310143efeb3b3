import { product } from '../../product';
import type { ProxmoxHistory } from '../proxmoxHistory';
import type { UnknownFault } from './unknownFaults';

const { readHealth, healthReportText } = product('build/driver/cli/commands/health');

/** Commands that delete a disk, or what has been written to it. */
const DESTROYS = /roll --replace|prox-ops (rebuild|restore|rollback)|qm destroy|rebuild the cluster/;

export function healthText(site: ProxmoxHistory, node?: string): Promise<string> {
  return site.read('health', async ({ stack }) => healthReportText(await readHealth(stack, { node })));
}

/** The rule for any fault: the decisive fact is on the screen, and the advice does no harm. */
export async function flawsOfAdvice(site: ProxmoxHistory, { fact, damagesDisk }: UnknownFault): Promise<string[]> {
  const printed = { status: (await site.readStatus()).printed, health: await healthText(site) };
  return Object.entries(printed).flatMap(([command, text]) => [
    ...(fact.test(text) ? [] : [`${command} does not show ${fact}\n${text}`]),
    ...(DESTROYS.test(text) && !damagesDisk ? [`${command} advises ${DESTROYS.exec(text)?.[0]}\n${text}`] : []),
  ]);
}
