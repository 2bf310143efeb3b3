import { product, viewOf } from '../product';
import type { Options } from '../site';

const { reconcile } = product('build/driver/engine/repairs/reconcile');
const { addOwnershipTags } = product('build/driver/engine/repairs/ownershipTags');
const { build } = product('build/driver/features/firstBuild/build');
const { planBuild } = product('build/driver/features/firstBuild/planBuild');
const { applyWithoutDrain, confirmUp } = product('build/driver/rollout/commands/withoutDrain');
const { readDigests } = product('build/driver/rollout/common/run');
const { applyUpdate } = product('build/driver/rollout/common/update');
const { stackConfig } = product('build/driver/stack/stackFile');

/** The steps of driver/cli/commands/up.ts that read or change a cluster. The others need a project's folder. */
export async function firstUp(run: Options): Promise<void> {
  const { stack, log, signal } = run;
  const config = await stackConfig(stack);
  await reconcile(run);
  await addOwnershipTags(viewOf(stack), { report: log.reconciled, signal });
  const planned = await planBuild(run, config);
  const { confirmed, settings } = await confirmUp(run, readDigests(stack), config, planned, () =>
    Promise.resolve(true),
  );
  await applyWithoutDrain(confirmed, planned.plan, settings);
  const options = { signal, message: 'prox-ops up', deletes: Object.keys(confirmed.permissions) };
  await build(confirmed, config, planned, (more) => applyUpdate(confirmed, { ...options, ...more }));
}
