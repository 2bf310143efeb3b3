import { EXIT } from '../daemon/errors.js';
import { type ActiveFault, FAULTS } from '../world/faults.js';
import { clientWith, type Output, type Target } from './context.js';
import { faultText } from './status-view.js';
import { table } from './table.js';

/** Lists all faults, and those that are active in the lab. */
export async function listFaults(target: Target, json: boolean, { out, data }: Output): Promise<number> {
  const active = await clientWith('emulated', target).ask<ActiveFault[]>('GET', '/faults');
  if (json) {
    data(JSON.stringify({ known: FAULTS, active }, undefined, 2));
    return EXIT.done;
  }
  const subjects = { node: 'NODE', host: 'HOST', privilege: 'PRIVILEGE', none: '-' };
  const rows = Object.entries(FAULTS).map(([name, { scope, says }]) => [name, subjects[scope], says]);
  out(table(['FAULT', 'TARGET', 'EFFECT'], rows));
  out(`\nactive: ${active.map(faultText).join(', ') || 'none'}`);
  return EXIT.done;
}

export async function setFault(
  target: Target,
  fault: { name: string; subject?: string; count?: number },
  { out }: Output,
): Promise<number> {
  await clientWith('emulated', target).ask('POST', '/faults', fault);
  out(
    `fault ${faultText({ name: fault.name as ActiveFault['name'], subject: fault.subject ?? '', left: fault.count ?? Infinity })} is active`,
  );
  return EXIT.done;
}

export async function clearFaults(
  target: Target,
  which: { name?: string; subject?: string },
  { out }: Output,
): Promise<number> {
  const cleared = await clientWith('emulated', target).ask<ActiveFault[]>('DELETE', '/faults', which);
  out(cleared.length === 0 ? 'no fault was active' : `cleared: ${cleared.map(faultText).join(', ')}`);
  return EXIT.done;
}
