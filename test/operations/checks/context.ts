import type { CheckContext, CheckResult } from '../../../operations/src/cluster/check';
import type { World } from '../support/world';

export function contextOf(world: World): CheckContext {
  const { settings, access } = world.inputs('w1');
  const { kubernetes, talos, proxmox, linstor, clock, withoutLinstor } = world;
  const session = { apiServers: talos.apiServers, kubernetes, talos, proxmox, ...(!withoutLinstor && { linstor }) };
  return { session, access, settings, clock };
}

export function resultText(result: CheckResult): string {
  return `${result.outcome}: ${result.outcome === 'skipped' ? result.why : result.found}`;
}
