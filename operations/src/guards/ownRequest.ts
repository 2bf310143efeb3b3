import { omit } from 'es-toolkit/object/omit';
import type { ClusterView } from '../cluster/view.js';
import type { NodeChange, PreflightRequest } from '../preflight/request.js';
import { type ClusterSnapshot, takeClusterSnapshot } from '../preflight/snapshot.js';
import { nextVmOf } from '../runtime/contract/nodeChange.js';
import { refusalsAbout } from '../runtime/findings/refusal.js';
import { runningCommand } from '../runtime/findings/remedy.js';
import type { Step } from '../step/step.js';
import { alwaysEvacuates } from '../storageSteps/keptStorage.js';
import { stepKeepsDisk } from '../storageSteps/stepFate.js';

const refusal = refusalsAbout('reachability');

/** What a plan for only the node of this step would ask the rules. */
export function requestOfStep(step: Step): PreflightRequest {
  const { ctx, settings, inputs, deps } = step;
  const { host, command = runningCommand(deps.env).name } = ctx;
  const { linstor } = inputs.access;
  return {
    command: command === 'reboot' || command === 'rollback' ? command : 'roll',
    ...(host !== undefined && { command: 'host drain', host }),
    changes: [plannedChange(step)],
    prepare: [],
    settings,
    ...(linstor && { linstorController: { namespace: linstor.namespace, selector: linstor.selector } }),
  };
}

export function plannedChange(step: Step): NodeChange {
  const { node, ctx } = step;
  const { release, zone } = nextVmOf(ctx.change)?.machine ?? {};
  return {
    ...node,
    action: ctx.change.action,
    ...(release && { release }),
    ...(zone !== undefined && { zone }),
    ...(stepKeepsDisk(step) && { dataDisk: { custody: 'held', change: 'replace' } }),
    alwaysEvacuates: alwaysEvacuates(step),
    vm: node.vmName === undefined ? {} : { name: node.vmName },
    // A step does not know what was edited, so any setting may be.
    ...{ from: undefined, edits: ['configuration'], wanted: 'unknown' },
  };
}

/** The cluster as a plan would have seen it, before this step took the lease. @throws Refusal if Kubernetes does not answer. */
export function snapshotOfStep(step: Step, view: ClusterView): Promise<ClusterSnapshot> {
  return view.once(readSnapshot, step, view);
}

async function readSnapshot({ settings, ctx }: Step, view: ClusterView): Promise<ClusterSnapshot> {
  const snapshot = await takeClusterSnapshot(view, settings, ctx.clock.now());
  if ('value' in snapshot.kubernetes)
    return { ...snapshot, kubernetes: { value: omit(snapshot.kubernetes.value, ['lease']) } };
  const message = `The pods and volumes of the cluster could not be read: ${snapshot.kubernetes.trouble}`;
  throw refusal('unreachable', { object: 'the Kubernetes API', message });
}
