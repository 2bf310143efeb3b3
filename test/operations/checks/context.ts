import { type CheckResult, type CheckRound, newRound } from '../../../operations/src/cluster/check';
import type { World } from '../support/world';

export function contextOf(world: World): CheckRound {
  const { settings, access } = world.inputs('w1');
  const { kubernetes, talos, proxmox, linstor, clock, withoutLinstor } = world;
  const session = { apiServers: talos.apiServers, kubernetes, talos, proxmox, ...(!withoutLinstor && { linstor }) };
  return newRound({ session, access, settings, clock });
}

/** A round in a cluster that has only these pods. */
export function roundWith(pods: object[], now: number): CheckRound {
  const session = { kubernetes: { list: async () => pods } };
  return newRound({ session, access: { controlPlanes: [] }, clock: { now: () => now } } as never);
}

export function resultText(result: CheckResult): string {
  return `${result.outcome}: ${result.outcome === 'skipped' ? result.why : result.found}`;
}
