import { join } from 'node:path';

/** The checkout. The simulation itself is also compiled, to another folder. */
export const ROOT = join(require.resolve('@prox-ops/operations/package.json'), '../..');

/** The compiled product, which is what users run. Its functions are typed by their sources. */
interface Product {
  'build/config/plan': typeof import('../../config/plan');
  'build/config/bootConfiguration': typeof import('../../config/bootConfiguration');
  'build/config/marks': typeof import('../../config/marks');
  'build/config/overrides': typeof import('../../config/overrides');
  'build/driver/cli/commands/health': typeof import('../../driver/cli/commands/health');
  'build/driver/cli/program': typeof import('../../driver/cli/program');
  'build/driver/plan/preflightReport': typeof import('../../driver/plan/preflightReport');
  'build/driver/plan/rolloutContext': typeof import('../../driver/plan/rolloutContext');
  'build/driver/rollout/withoutDrain': typeof import('../../driver/rollout/withoutDrain');
  'build/driver/plan/privileges': typeof import('../../driver/plan/privileges');
  'build/driver/features/power/cluster': typeof import('../../driver/features/power/cluster');
  'build/driver/features/power/host': typeof import('../../driver/features/power/host');
  'build/driver/rollout/nodesInProgress': typeof import('../../driver/rollout/nodesInProgress');
  'build/driver/rollout/reboot': typeof import('../../driver/rollout/reboot');
  'build/driver/engine/repairs/reconcile': typeof import('../../driver/engine/repairs/reconcile');
  'build/driver/rollout/requestedRollback': typeof import('../../driver/rollout/requestedRollback');
  'build/driver/rollout/roll': typeof import('../../driver/rollout/roll');
  'build/driver/rollout/runningNode': typeof import('../../driver/rollout/runningNode');
  'build/driver/run/exit': typeof import('../../driver/run/exit');
  'build/driver/show/text': typeof import('../../driver/show/text');
  'build/driver/stack/stackDocument': typeof import('../../driver/stack/stackDocument');
  'build/driver/stack/stackFile': typeof import('../../driver/stack/stackFile');
}

export function product<K extends keyof Product>(module: K): Product[K] {
  // eslint-disable-next-line @typescript-eslint/no-require-imports -- a compiled module: the path is in the type
  return require(join(ROOT, module)) as Product[K];
}
