import type { Ways } from '@prox-ops/operations/runtime/finding';

/** One thing in which a node is not what the stack file describes. It has no secret. */
export interface Drift {
  node: string;
  of: 'node' | 'release' | 'image' | 'configuration' | 'host' | 'hardware' | 'power';
  /** `talos`, `memory`, `machine.sysctls.vm.swappiness` */
  setting: string;
  found?: string | undefined;
  wanted?: string | undefined;
  /** Short, and without the node: `Talos v1.13.8, wanted v1.13.9`. */
  text: string;
  /** Only for a change that was made outside of prox-ops. `roll` applies all others, and leaves this one as it is. */
  ways?: Ways;
}

export function isByHand(drift: Drift): drift is Drift & { ways: Ways } {
  return drift.ways !== undefined;
}

const LABELS: Record<string, string> = { talos: 'Talos', kubernetes: 'Kubernetes' };

/** A machine may have what the stack file wants, while the state still has something else. */
export function driftOf(about: Pick<Drift, 'node' | 'of' | 'setting'>, found?: string, wanted?: string): Drift {
  const label = LABELS[about.setting] ?? about.setting;
  const text =
    found === wanted
      ? `${label} ${found ?? 'none'} is not recorded yet`
      : `${label} ${found ?? 'none'}, wanted ${wanted ?? 'none'}`;
  return { ...about, found, wanted, text };
}
