import type { FluxObject } from '@prox-ops/operations/systems/flux/index';
import { textTable } from './table';

function isWaiting({ ready, suspended }: FluxObject): boolean {
  return !ready && !suspended;
}

/** One line for a log: how many objects are ready, and what the others wait for. */
export function fluxLine(objects: readonly FluxObject[]): string {
  const ready = objects.filter((object) => object.ready && !object.suspended).length;
  const suspended = objects.filter((object) => object.suspended).length;
  const waiting = objects.filter(isWaiting).map((object) => `${object.kind} ${object.name}: ${object.message}`);
  const suspendedText = suspended > 0 ? `, ${suspended} suspended` : '';
  return [`Flux: ${ready} of ${objects.length} ready${suspendedText}`, ...waiting].join('; ');
}

/** One row per object. Objects that are not ready come first. */
export function fluxTable(objects: readonly FluxObject[]): string {
  const sorted = [...objects.filter(isWaiting), ...objects.filter((object) => !isWaiting(object))];
  const rows = sorted.map(({ kind, name, ready, suspended, message }) => [
    kind,
    name,
    suspended ? 'suspended' : ready ? 'ready' : message,
  ]);
  return textTable(['Flux', 'name', 'state'], rows);
}
