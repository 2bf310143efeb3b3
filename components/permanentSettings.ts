import { TalosCli } from '@prox-ops/operations/clients/talos';
import { riskyChanges } from '@prox-ops/operations/methods/settings/differences';
import { changesOn, isPermanent, settingRefusals } from '@prox-ops/operations/methods/settings/permanent';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { runContext } from '@prox-ops/operations/runtime/contract/runContext';
import { named } from '@prox-ops/operations/runtime/words';
import { addedNewParts } from '@prox-ops/operations/talosForm/documents';
import { readsNewForm } from '@prox-ops/operations/talosForm/newParts';
import * as pulumi from '@pulumi/pulumi';
import { validatesFor } from '../config/machines/talosctl';
import type { NodePlan } from '../config/plan';
import type { StackConfig } from '../config/schema';
import { textIn, awaitOutput, resourceHook } from './lifecycle/hooks';

/**
 * A hook that refuses a machine configuration with other subnets, volumes and the like, already in the preview. For a
 * replacement, the engine passes no old inputs, so the machine is asked. The preview also names what talosctl could not validate.
 */
export function permanentSettingsGuard(
  { nodes }: StackConfig,
  { name, address, metal, release }: NodePlan,
  configuration: pulumi.Output<string>,
  talosconfig: pulumi.Output<string>,
): pulumi.ResourceHook {
  // The hook would wait forever for a value that the preview does not know.
  let isKnown = false;
  pulumi.all([configuration, talosconfig]).apply(() => (isKnown = true));
  const check = async ({ oldInputs, newInputs }: pulumi.ResourceHookArgs): Promise<void> => {
    const isPreview = pulumi.runtime.isDryRun();
    // The plan of a command reports the same as blockers.
    if (isPreview && (!isKnown || Object.keys(runContext()).length > 0)) return;
    const [stored, next] = await Promise.all([textIn(oldInputs), textIn(newInputs)]);
    if (next === '' || (stored !== '' && !riskyChanges(stored, next).some(isPermanent))) return;
    const talos = new TalosCli(await awaitOutput(talosconfig));
    const before = await talos.machineConfiguration(address).catch(() => stored);
    if (before === '') return;
    const isUnchecked = readsNewForm(release.talos) && !validatesFor(release.talos);
    const unaccepted = isPreview && stored === '' && isUnchecked ? addedNewParts(before, next) : [];
    if (unaccepted.length > 0)
      await pulumi.log.warn(
        `No Talos has accepted ${named(unaccepted)} for ${name}, which is down if its new VM refuses that. ` +
          `To ask a running node first: ${proxOps('plan')}`,
      );
    const controlPlanes = Object.values(nodes).flatMap((node) => (node.role === 'controlplane' ? node.address : []));
    const changes = await changesOn({ name, talos, address, controlPlanes }, before, next);
    const found = settingRefusals(name, changes, metal ? 'never' : isPreview && stored === '' ? 'now' : 'possible');
    if (found.length > 0) throw new Error(found.map((one) => `${one.message} ${one.next?.text ?? ''}`).join('\n'));
  };
  return resourceHook(`${name}-keeps-permanent-settings`, check, { onDryRun: true });
}
