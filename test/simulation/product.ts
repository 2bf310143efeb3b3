import { join } from 'node:path';

/** The checkout. The simulation itself is also compiled, to another folder. */
export const ROOT = join(require.resolve('@prox-ops/operations/package.json'), '../..');

/**
 * The compiled product, which is what users run. Its functions are typed by their sources. The substitutes must be in the
 * same modules that the product loads.
 */
export interface Product {
  'build/config/plan': typeof import('../../config/plan');
  'build/config/marks': typeof import('../../config/marks');
  'build/config/overrides': typeof import('../../config/overrides');
  'build/driver/engine/access': typeof import('../../driver/engine/access');
  'build/driver/engine/directRead': typeof import('../../driver/engine/directRead');
  'build/driver/engine/halfMade': typeof import('../../driver/engine/halfMade');
  'build/driver/engine/locks/owner': typeof import('../../driver/engine/locks/owner');
  'build/driver/engine/locks/store': typeof import('../../driver/engine/locks/store');
  'build/driver/engine/programs': typeof import('../../driver/engine/programs');
  'build/driver/engine/state': typeof import('../../driver/engine/state');
  'build/driver/engine/stateFile': typeof import('../../driver/engine/stateFile');
  'build/driver/plan/history': typeof import('../../driver/plan/history');
  'build/driver/plan/planDigest': typeof import('../../driver/plan/planDigest');
  'build/driver/plan/privileges': typeof import('../../driver/plan/privileges');
  'build/driver/rollout/endRollout': typeof import('../../driver/rollout/endRollout');
  'build/driver/rollout/lease': typeof import('../../driver/rollout/lease');
  'build/driver/rollout/nodesInProgress': typeof import('../../driver/rollout/nodesInProgress');
  'build/driver/rollout/reboot': typeof import('../../driver/rollout/reboot');
  'build/driver/rollout/reconcile': typeof import('../../driver/rollout/reconcile');
  'build/driver/rollout/roll': typeof import('../../driver/rollout/roll');
  'build/driver/rollout/runningNode': typeof import('../../driver/rollout/runningNode');
  'build/driver/run/exit': typeof import('../../driver/run/exit');
  'build/driver/show/text': typeof import('../../driver/show/text');
  'build/driver/stack/stackDocument': typeof import('../../driver/stack/stackDocument');
  'build/driver/stack/stackFile': typeof import('../../driver/stack/stackFile');
  'operations/dist/etcd/snapshot': typeof import('../../operations/src/etcd/snapshot');
  'operations/dist/clients/proxmox': typeof import('../../operations/src/clients/proxmox');
  'operations/dist/clients/proxmoxWriter': typeof import('../../operations/src/clients/proxmoxWriter');
  'operations/dist/clients/session': typeof import('../../operations/src/clients/session');
  'operations/dist/clients/talos': typeof import('../../operations/src/clients/talos');
  'operations/dist/lifecycle/planRefusal': typeof import('../../operations/src/lifecycle/planRefusal');
  'operations/dist/runtime/clock': typeof import('../../operations/src/runtime/clock');
  'operations/dist/runtime/processes': typeof import('../../operations/src/runtime/processes');
  'operations/dist/lifecycle/step': typeof import('../../operations/src/lifecycle/step');
}

const loaded = new Map<string, unknown>();

export function product<K extends keyof Product>(module: K): Product[K] {
  // eslint-disable-next-line @typescript-eslint/no-require-imports -- a compiled module: the path is in the type
  if (!loaded.has(module)) loaded.set(module, require(join(ROOT, module)));
  return loaded.get(module) as Product[K];
}
