import { reboot, shutdown, upgrade } from '../sequences.js';
import { validateForUpgrade } from '../etcd/upgrade-check.js';
import { preflight } from '../factory/preflight.js';
import type { Methods, Guest } from '../context.js';
import { unknown } from './status.js';

const M = '/machine.MachineService';

/** Reboot, shutdown, and the upgrade before Talos 1.13. */
export const powerMethods: Methods = {
  unary: {
    [`${M}/Reboot`]: (guest, { mode }: { mode: string }) => actor(reboot(guest.boot!, { force: mode === 'FORCE' })),
    [`${M}/Shutdown`]: (guest) => actor(shutdown(guest.boot!)),
    [`${M}/Upgrade`]: legacyUpgrade,
  },
  streaming: {},
};

function actor(id: string): object {
  return { messages: [{ actor_id: id }] };
}

function legacyUpgrade({ boot }: Guest, { image }: { image: string }): object {
  const system = preflight(boot!.fleet.images, boot!.system.version, image);
  if ('refused' in system) throw unknown(`error validating installer image "${image}": ${system.refused}`);
  if (boot!.etcd) validateForUpgrade(boot!.etcd);
  return { messages: [{ ack: 'Upgrade request received', actor_id: upgrade(boot!, system) }] };
}
