import type { Ways } from '@prox-ops/operations/runtime/finding';
import { type ActionId, ACTIONS } from './actions';

/** One thing in which a node is not what the stack file describes. It has no secret. */
export interface Drift {
  node: string;
  of: 'node' | 'release' | 'image' | 'configuration' | 'host' | 'hardware' | 'power' | 'vm' | 'disk' | 'site';
  /** `talos`, `memory`, `machine.sysctls.vm.swappiness` */
  setting: string;
  found?: string | undefined;
  wanted?: string | undefined;
  /** Short, and without the node: `Talos v1.13.8, wanted v1.13.9`. */
  text: string;
  /** What was done in Proxmox. */
  action?: ActionId;
  /** What has happened, as sentences, if `text` does not say enough. */
  message?: string;
  /** Only for a change that was made outside of prox-ops. `roll` applies all others, and undoes none of these unasked. */
  ways?: Ways;
}

export function isByHand(drift: Drift): drift is Drift & { ways: Ways } {
  return drift.ways !== undefined;
}

/** The result of an action in Proxmox that no key of the stack file describes. */
export function driftBy(
  action: ActionId,
  about: Pick<Drift, 'node' | 'of' | 'setting' | 'found' | 'wanted'>,
  message: string,
  ways: Ways,
): Drift {
  return { ...about, text: `${about.setting} changed in Proxmox`, action, message, ways };
}

/** In the order in which their ways out work. A VM is not started before it is whole again. */
export function inOrderOfAdvice(drifts: Drift[]): Drift[] {
  const lacksDisk = (node: string): boolean =>
    drifts.some((one) => one.node === node && one.action === 'remove-data-disk');
  // `restore-disk` refuses a VM with snapshots.
  const isFirst = ({ node, action }: Drift): boolean =>
    action !== undefined && (ACTIONS[action].beforeStart === true || (action === 'snapshot' && lacksDisk(node)));
  const isBlocking = ({ action }: Drift): boolean => action !== undefined && ACTIONS[action].outcome === 'blocks';
  // No node is drained while another one is down.
  const drains = ({ ways }: Drift): boolean => ways?.undo.command?.[1] === 'reboot';
  // Other ways out may need a storage, or a new VM and so its template.
  const rank = (one: Drift): number =>
    [
      one.of === 'site' && isBlocking(one),
      isFirst(one) && !drains(one),
      one.of === 'power',
      isBlocking(one),
      true,
    ].indexOf(true);
  const advised = drifts.map((drift) => {
    const before = drift.of === 'power' && drifts.find((one) => one.node === drift.node && isFirst(one))?.ways;
    return before ? { ...drift, ways: { undo: before.keep ?? before.undo } } : drift;
  });
  return advised.toSorted((left, right) => rank(left) - rank(right));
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
