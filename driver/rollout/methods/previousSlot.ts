import type { RunContext } from '@prox-ops/operations/runtime/contract/runContext';
import { type RunningRelease, type SlotChoice, slotFor } from '../../../config/releases/slots';
import { ConfigError } from '../../../config/problem';
import { inRun } from '../../../config/run/overrides';
import type { StackConfig } from '../../../config/schema';
import { planRoll } from '../../plan/rollPlan';
import { prepareFor, templatesOf, withPreview } from '../common/prepare';
import { type NodeUpdateOptions, contextOf } from '../common/update';
import { StackView } from '../../engine/view';

/** How the stack file gives a node the release that it ran before. */
export interface WayBack extends SlotChoice {
  release: RunningRelease;
  /** The stack file as it is afterwards, and the context that shows it to a preview. */
  config: StackConfig;
  run: RunContext;
}

/** @returns why the stack file cannot give the node this release, as the end of a sentence. */
export function wayBackTo(config: StackConfig, node: string, release: RunningRelease): WayBack | string {
  const choice = slotFor(config, node, release);
  if (typeof choice === 'string') return choice;
  const { slot, write } = choice;
  const run = { nodes: { [node]: { slot } }, ...(write && { releases: { [slot]: write } }) };
  try {
    return { ...choice, release, run, config: inRun(config, run) };
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error;
    // A slot that the file has already is checked when the rollback keeps the node on it.
    if (!write) return { ...choice, release, run, config };
    return `the stack file cannot have Talos ${release.talos} with Kubernetes ${release.kubernetes} next to its active release`;
  }
}

/** Builds the templates of a slot that was just written. @throws CommandError. */
export async function prepareSlot(options: NodeUpdateOptions): Promise<void> {
  const plan = await planRoll(new StackView(options.stack), contextOf(options));
  await prepareFor(withPreview(options, plan), templatesOf(plan), 'rollback');
}
