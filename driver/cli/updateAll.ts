import { ENTRIES_NOT_INSTALLED } from '@prox-ops/operations/addOns/installation';
import { AWAITS_CNI } from '@prox-ops/operations/lifecycle/waitUntilReady';
import { typeToken } from '@prox-ops/operations/runtime/contract/table';
import type { EngineEvent } from '@pulumi/pulumi/automation';
import type { StackConfig } from '../../config/schema';
import { build } from '../features/firstBuild/build';
import type { PlannedBuild } from '../features/firstBuild/planBuild';
import type { Run, Session } from '../rollout/common/run';
import { applyUpdate } from '../rollout/common/update';
import { refuseOtherProgram } from '../rollout/guards/otherProgram';
import { saveEtcdBeforeAdding } from '../rollout/node/newControlPlane';
import { doing } from '../run/activity';
import { stepText } from '../show/resourceWords';
import { progressOf } from '../engine/pulumi/progress';

/** What the engine's events have shown during the update of `up`. */
export interface SeenInUpdate {
  hasChanged: boolean;
  /** A node has joined without a CNI. */
  withoutNetwork: boolean;
  installsGitOps: boolean;
  /** Why add-ons were not installed. */
  skipped: string[];
}

export const NOTHING_SEEN: SeenInUpdate = {
  hasChanged: false,
  withoutNetwork: false,
  installsGitOps: false,
  skipped: [],
};

/** Updates the whole stack. */
export async function updateAll(run: Run, config: StackConfig, planned: PlannedBuild): Promise<SeenInUpdate> {
  const { signal, permissions } = run;
  refuseOtherProgram(run, 'its update', 'up');
  await saveEtcdBeforeAdding(run, planned.plan.nodes);
  const seen = { ...NOTHING_SEEN };
  const note = (event: EngineEvent): void => {
    seen.hasChanged = logProgress(run, event) || seen.hasChanged;
    seen.withoutNetwork ||= awaitsCni(event);
    seen.installsGitOps ||= isGitOps(event);
    seen.skipped = [...seen.skipped, ...whySkipped(event)];
  };
  const options = { signal, message: 'prox-ops up', deletes: Object.keys(permissions) };
  await doing('Applying the stack file with Pulumi', () =>
    build(run, config, planned, (more) => {
      const onEvent = (event: EngineEvent): void => {
        note(event);
        more.onEvent?.(event);
      };
      return applyUpdate(run, { ...options, ...more, onEvent, onUsersEvent: note });
    }),
  );
  return seen;
}

/** Whether a node has joined without a network, which `cluster.cni: none` allows in a first build. */
function awaitsCni({ resOutputsEvent }: EngineEvent): boolean {
  const { found } = (resOutputsEvent?.metadata.new?.outputs ?? {}) as { found?: { network?: string } };
  return found?.network === AWAITS_CNI && resOutputsEvent?.metadata.op === 'create';
}

/** By its last object: the component itself may be from an earlier run that failed. */
function isGitOps({ resOutputsEvent }: EngineEvent): boolean {
  const { op, urn = '' } = resOutputsEvent?.metadata ?? {};
  return op === 'create' && /\$prox-ops:addons:GitOps\$.*-source$/.test(urn);
}

/** Why an add-on that was added to an existing cluster is not installed. Empty for any other event. */
function whySkipped({ resOutputsEvent }: EngineEvent): string[] {
  const { op, type, new: mark } = resOutputsEvent?.metadata ?? {};
  if (type !== typeToken('Mark') || op === 'same') return [];
  const { isSet, notice } = (mark?.outputs ?? {}) as { isSet?: boolean; notice?: string };
  return isSet === false ? [ENTRIES_NOT_INSTALLED] : notice === undefined ? [] : [notice];
}

/** Logs each resource that was changed, and a wait for the lock of a VM. @returns whether the event is such a change. */
function logProgress(session: Session, event: EngineEvent): boolean {
  const step = event.resOutputsEvent?.metadata;
  const text = step && stepText(step);
  if (text !== undefined) {
    session.log.progress(text);
    session.log.noteChange();
  }
  for (const progress of progressOf(event)) if (progress.kind === 'lock') session.log.progress(progress.text);
  return text !== undefined;
}
