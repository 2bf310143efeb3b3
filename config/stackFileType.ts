import type { z } from 'zod';
import type { stackShape } from './schema';
import { plainType } from './values/plainType';

export const sections = plainType<z.input<typeof stackShape>>();
type Sections = typeof sections;

/** In the file, a patch can also be YAML as text, or `@FILE`. */
type Patches = (Record<string, unknown> | string)[];

type AnyNode = Omit<Sections['nodes'][string], 'patches'> & { patches?: Patches | undefined };

/** A node of the stack file. One with `metal` has no VM. */
export type StackFileNode =
  | AnyNode
  | (Omit<AnyNode, 'vmId' | 'host'> & { metal: NonNullable<AnyNode['metal']>; vmId?: undefined; host?: undefined });

/**
 * The sections of a stack file, without `prox-ops:` in their names. Durations are seconds, memory is MiB, and disks are GiB.
 * A cluster without any VM may lack `proxmox` and `roles`. docs/stack-file.md describes each key.
 */
export interface StackFile extends Omit<Sections, 'nodes' | 'talos'> {
  nodes: Record<string, StackFileNode>;
  talos: Omit<Sections['talos'], 'patches'> & { patches?: Record<string, Patches | undefined> | undefined };
}
