import type { Extension } from '../../../clients/talosOutput.js';
import { reportedSchematic } from '../../../node/runningRelease.js';
import { askNodes } from '../../../clients/askNodes.js';
import type { Talos } from '../../../clients/talos.js';

/** The installed schematic of each node by name, or the error if it could not be read. */
export type Schematics = Record<string, { id: string } | { trouble: string; hasNone?: true }>;

/** The installed system extensions of each node by name, or the error if they could not be read. */
export type Extensions = Record<string, { extensions: Extension[] } | { trouble: string }>;

export function schematicIn(extensions: Extension[]): Schematics[string] {
  const id = reportedSchematic(extensions);
  return id === undefined ? { trouble: 'Talos reports no schematic', hasNone: true } : { id };
}

/**
 * All that Talos lists: the extensions, and also `schematic` and `modules.dep`.
 * @param addresses Talos API addresses by node name.
 */
export async function installedExtensions(
  talos: Pick<Talos, 'extensions'>,
  addresses: Record<string, string>,
): Promise<Extensions> {
  const nodes = Object.entries(addresses).map(([name, address]) => ({ name, address }));
  const answers = await askNodes(nodes, ({ address }) => talos.extensions(address));
  return Object.fromEntries(
    [...answers].map(([name, answer]) => [name, 'trouble' in answer ? answer : { extensions: answer.found }]),
  );
}
