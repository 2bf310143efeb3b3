import type { Talos } from '@prox-ops/operations/clients/talos';
import { findingsAbout, type Finding } from '@prox-ops/operations/runtime/findings/finding';
import { person } from '@prox-ops/operations/runtime/findings/ways';
import { named } from '@prox-ops/operations/runtime/words';
import { addedNewParts } from '@prox-ops/operations/talosForm/documents';
import { newParts, readsNewForm } from '@prox-ops/operations/talosForm/newParts';
import semver from 'semver';
import { validatesFor } from '../../../config/machines/talosctl';
import { patchesOf } from '../../../config/nodes/bootConfiguration';
import type { StackConfig } from '../../../config/schema';
import type { StackState } from '../../engine/state/state';
import { dryRun } from '../dryRun';
import { configurationRefusal } from '@prox-ops/operations/preflight/rules/cluster/refusedConfiguration';
import { appliedConfiguration } from '../machines/compare';
import { configurationsOf, type NextConfiguration } from '../machines/render';
import type { PlannedNode } from '../rollPlan';
import type { RuleInput } from './ruleInput';
import { talosIn } from '../../engine/access/clients';
import { isVmGone } from '@prox-ops/operations/runtime/contract/nodeChange';

const { blocker, warning } = findingsAbout('node');

type Replaced = Pick<PlannedNode, 'name' | 'role' | 'to'>;

/** A new VM gets its configuration after the old one is gone. So a running node must accept it first, or the plan says that none has. */
export async function unacceptedFindings({ stack, config, state, nodes }: RuleInput): Promise<Finding[]> {
  const due = nodes.filter((node) => !isVmGone(node) && mayHaveNewParts(config, node));
  if (due.length === 0) return [];
  const talos = talosIn(stack, state);
  return askBeforeDeletion(talos, state, due, configurationsOf(stack, config, state));
}

function mayHaveNewParts(config: StackConfig, { name, to }: Replaced): boolean {
  const node = config.nodes[name];
  // A patch that is encrypted as a whole has the one key `secure`.
  const isNew = (patch: Record<string, unknown>): boolean => 'secure' in patch || newParts(patch).length > 0;
  return node !== undefined && readsNewForm(to) && patchesOf(config, node).some(isNew);
}

export async function askBeforeDeletion(
  talos: Talos,
  state: StackState,
  nodes: Replaced[],
  render: NextConfiguration,
): Promise<Finding[]> {
  const refusals: Finding[] = [];
  const unaccepted: { name: string; parts: string }[] = [];
  for (const node of nodes) {
    const { name, to } = node;
    const configuration = await render(name, { talos: to });
    // A newer Talos may have accepted what an older one does not know.
    const isOfNewer = semver.minor(state.releaseOf(name)?.talos ?? to) > semver.minor(to);
    const parts = addedNewParts(isOfNewer ? '' : (appliedConfiguration(state, name) ?? ''), configuration);
    if (parts.length === 0) continue;
    const answer = await dryRun(talos, state, node, to, configuration);
    if (answer?.isFinal && answer.refusal !== undefined) {
      const { message, remedy } = configurationRefusal(name, answer.refusal);
      refusals.push(blocker('configuration-refused', { node: name, object: name, message, next: person(remedy) }));
    } else if (!validatesFor(to) && (!answer || answer.refusal !== undefined))
      unaccepted.push({ name, parts: named(parts) });
  }
  const warnings = [...Map.groupBy(unaccepted, ({ parts }) => parts)].map(([parts, same]) => {
    const names = named(same.map(({ name }) => name));
    return warning('configuration-unaccepted', {
      object: names,
      message:
        `No Talos has accepted ${parts} for ${names}, because talosctl is of another release and no running node could ` +
        'confirm it. If the new Talos refuses it, the node is down, because its VM is deleted first.',
      next: person('To let a running node check it, leave it out of the patches until this run has ended.'),
    });
  });
  return [...refusals, ...warnings];
}
