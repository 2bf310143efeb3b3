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

const LABELS: Record<string, string> = { talos: 'Talos', kubernetes: 'Kubernetes' };

/** Short, and without the node: `Talos v1.13.8, wanted v1.13.9`. */
export function differenceText({ of, setting, found, wanted, hidesValues, awaits }: NodeDifference): string {
  if (setting === 'node') return wanted === undefined ? 'no longer in the stack file' : 'not built yet';
  if (of === 'vm' || of === 'disk' || of === 'site') return `${setting} changed in Proxmox`;
  if (hidesValues) return awaits === 'record' ? `${setting} is not recorded yet` : `other ${setting}`;
  const has = `${LABELS[setting] ?? setting} ${found ?? 'none'}`;
  const text = found === wanted ? `${has} is not recorded yet` : `${has}, wanted ${wanted ?? 'none'}`;
  return awaits === 'restart' ? `${text}, which waits for a restart` : text;
}
