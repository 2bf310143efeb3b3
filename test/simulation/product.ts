import { join } from 'node:path';
import type { StackView } from '../../driver/engine/view';
import type { ReadableStack } from '../../driver/engine/state/directRead';

/** The checkout. The simulation itself is also compiled, to another folder. */
export const ROOT = join(require.resolve('@prox-ops/operations/package.json'), '../..');

/** The compiled product, which is what users run. Its functions are typed by their sources. */
interface Product {
  'build/components/nodeVm': typeof import('../../components/nodeVm');
  'build/policies/pack': typeof import('../../policies/pack');
  'build/policies/support/unknowns': typeof import('../../policies/support/unknowns');
  'build/driver/engine/policyPacks/policyPacks': typeof import('../../driver/engine/policyPacks/policyPacks');
  'build/config/plan': typeof import('../../config/plan');
  'build/config/nodes/bootConfiguration': typeof import('../../config/nodes/bootConfiguration');
  'build/config/nodes/placement': typeof import('../../config/nodes/placement');
  'build/config/nodes/variants': typeof import('../../config/nodes/variants');
  'build/driver/api/failure': typeof import('../../driver/api/failure');
  'build/driver/cli/action': typeof import('../../driver/cli/action');
  'build/driver/cli/commands/plan': typeof import('../../driver/cli/commands/plan');
  'build/driver/cli/commands/abort': typeof import('../../driver/cli/commands/abort');
  'build/driver/cli/commands/reboot': typeof import('../../driver/cli/commands/reboot');
  'build/driver/cli/commands/planOptions': typeof import('../../driver/cli/commands/planOptions');
  'build/driver/cli/commands/restoreDisk': typeof import('../../driver/cli/commands/restoreDisk');
  'build/driver/plan/drift/actions': typeof import('../../driver/plan/drift/actions');
  'build/driver/plan/drift/compareNow': typeof import('../../driver/plan/drift/compareNow');
  'build/driver/engine/view': typeof import('../../driver/engine/view');
  'build/driver/engine/state/state': typeof import('../../driver/engine/state/state');
  'build/driver/cli/commands/status': typeof import('../../driver/cli/commands/status');
  'build/driver/cli/commands/verify': typeof import('../../driver/cli/commands/verify');
  'build/driver/cli/situation/check': typeof import('../../driver/cli/situation/check');
  'build/driver/cli/situation/read': typeof import('../../driver/cli/situation/read');
  'build/driver/rollout/guards/causes': typeof import('../../driver/rollout/guards/causes');
  'build/driver/show/checks': typeof import('../../driver/show/checks');
  'build/driver/show/signs': typeof import('../../driver/show/signs');
  'build/driver/show/planView': typeof import('../../driver/show/planView');
  'build/config/machines/vmHardware': typeof import('../../config/machines/vmHardware');
  'build/driver/plan/rollPlan': typeof import('../../driver/plan/rollPlan');
  'build/driver/plan/readPlan': typeof import('../../driver/plan/readPlan');
  'build/driver/stack/yamlEdit': typeof import('../../driver/stack/yamlEdit');
  'build/config/run/nodeChoices': typeof import('../../config/run/nodeChoices');
  'build/config/run/overrides': typeof import('../../config/run/overrides');
  'build/driver/cli/commands/health': typeof import('../../driver/cli/commands/health');
  'build/driver/cli/program': typeof import('../../driver/cli/program');
  'build/driver/plan/preflightReport': typeof import('../../driver/plan/preflightReport');
  'build/driver/plan/rolloutContext': typeof import('../../driver/plan/rolloutContext');
  'build/driver/rollout/commands/withoutDrain': typeof import('../../driver/rollout/commands/withoutDrain');
  'build/config/machines/privileges': typeof import('../../config/machines/privileges');
  'build/config/nodes/vmArguments': typeof import('../../config/nodes/vmArguments');
  'build/config/machines/machinePatches': typeof import('../../config/machines/machinePatches');
  'build/driver/engine/vms/describedVm': typeof import('../../driver/engine/vms/describedVm');
  'build/driver/engine/repairs/ownershipTags': typeof import('../../driver/engine/repairs/ownershipTags');
  'build/driver/engine/state/stateEntries': typeof import('../../driver/engine/state/stateEntries');
  'build/driver/features/adopt/compose': typeof import('../../driver/features/adopt/compose');
  'build/driver/features/adopt/describe': typeof import('../../driver/features/adopt/describe');
  'build/driver/features/adopt/findings': typeof import('../../driver/features/adopt/findings');
  'build/driver/features/adopt/liveCluster': typeof import('../../driver/features/adopt/liveCluster');
  'build/driver/features/adopt/pairing': typeof import('../../driver/features/adopt/pairing');
  'build/driver/features/adopt/stackDocument': typeof import('../../driver/features/adopt/stackDocument');
  'build/driver/features/firstBuild/build': typeof import('../../driver/features/firstBuild/build');
  'build/driver/features/firstBuild/planBuild': typeof import('../../driver/features/firstBuild/planBuild');
  'build/driver/rollout/common/run': typeof import('../../driver/rollout/common/run');
  'build/driver/rollout/common/update': typeof import('../../driver/rollout/common/update');
  'build/driver/features/orphans/gather': typeof import('../../driver/features/orphans/gather');
  'build/driver/features/orphans/judge': typeof import('../../driver/features/orphans/judge');
  'build/driver/features/orphans/own': typeof import('../../driver/features/orphans/own');
  'build/driver/features/power/cluster': typeof import('../../driver/features/power/cluster');
  'build/driver/features/secrets/rotate': typeof import('../../driver/features/secrets/rotate');
  'build/driver/features/power/host': typeof import('../../driver/features/power/host');
  'build/driver/rollout/methods/nodesInProgress': typeof import('../../driver/rollout/methods/nodesInProgress');
  'build/driver/rollout/commands/reboot': typeof import('../../driver/rollout/commands/reboot');
  'build/driver/engine/repairs/reconcile': typeof import('../../driver/engine/repairs/reconcile');
  'build/driver/engine/repairs/staleState': typeof import('../../driver/engine/repairs/staleState');
  'build/driver/rollout/commands/requestedRollback': typeof import('../../driver/rollout/commands/requestedRollback');
  'build/driver/rollout/commands/rollPass': typeof import('../../driver/rollout/commands/rollPass');
  'build/driver/rollout/commands/roll': typeof import('../../driver/rollout/commands/roll');
  'build/driver/rollout/node/runningNode': typeof import('../../driver/rollout/node/runningNode');
  'build/driver/run/exit': typeof import('../../driver/run/exit');
  'build/driver/run/runLog': typeof import('../../driver/run/runLog');
  'build/driver/show/text': typeof import('../../driver/show/text');
  'build/driver/stack/stackDocument': typeof import('../../driver/stack/stackDocument');
  'build/driver/stack/stackFile': typeof import('../../driver/stack/stackFile');
}

export function product<K extends keyof Product>(module: K): Product[K] {
  // eslint-disable-next-line @typescript-eslint/no-require-imports -- a compiled module: the path is in the type
  return require(join(ROOT, module)) as Product[K];
}

/** A new view of a stack, which notices the updates and repairs of the compiled product. */
export function viewOf<S extends ReadableStack>(stack: S): StackView<S> {
  return new (product('build/driver/engine/view').StackView)(stack);
}
