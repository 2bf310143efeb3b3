import { isDeepStrictEqual } from 'node:util';

/** One thing in which a node is not what the stack file describes. It is only a measurement, and has no secret. */
export interface NodeDifference {
  node: string;
  of: 'node' | 'release' | 'image' | 'configuration' | 'host' | 'hardware' | 'power' | 'vm' | 'disk' | 'site';
  /** `talos`, `memory`, `machine.sysctls.vm.swappiness` */
  setting: string;
  found?: string | undefined;
  wanted?: string | undefined;
  /** Its values are left out, because they are long or may be secret. */
  hidesValues?: true;
  /** The machine has the wanted value already, and waits for this. */
  awaits?: 'record' | 'restart';
}

type MayDiffer = { difference?: NodeDifference };

/** Whether two findings report the same difference. */
export function haveSameDifference({ difference }: MayDiffer, other: MayDiffer): boolean {
  return difference !== undefined && isDeepStrictEqual(difference, other.difference);
}
