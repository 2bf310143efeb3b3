import { isDeepStrictEqual } from 'node:util';
import type { Node, Pod } from '../clients/kubernetesObjects.js';
import { isLiving } from '../clients/podLife.js';
import { CORDONED_BY } from '../cluster/nodes.js';
import type { ManualMetadata, NodeInProgress } from '../lease/leaseRecord.js';
import { fenced, recordProgress, requireLease } from '../lease/rolloutLease.js';
import { named } from '../runtime/words.js';
import { tolerates } from '../scheduler/nodeFilters.js';
import type { Step } from '../step/step.js';
import { podController } from '../workloads/objects.js';
import { cordon, nodePath, readNode } from './cordon.js';
import { fitIntoLease, manualMetadataOf, partsOf, taintText } from './manualMetadata.js';
import { retryOnConflict, type TaintedInputs } from './taints.js';

/*
 * The Node outlives its VM, with everything on it. But a cloud controller deletes it while the VM is gone, and so may a
 * person. The kubelet then registers a new Node, which gets the manual labels, taints and annotations from the lease.
 *
 * prox-ops does not create that Node in advance: the kubelet sets its own labels and taints only on a Node that it creates,
 * and without the taint `uninitialized` no cloud controller would take it up.
 */

/** Records what a person has set on the Node. Call before the node leaves, and again before its VM is deleted. */
export async function recordManualMetadata(step: Step): Promise<void> {
  // A rollback may meet a new Node that has not got it yet.
  await restoreManualMetadata(step);
  const node = await readNode(step);
  if (!node) return;
  const { manual: recorded } = (await requireLease(step)).progress;
  if (recorded && recorded.uid !== uidOf(node)) return recordManualMetadata(step);
  const { fitting } = fitIntoLease(manualMetadataOf(node, (step.inputs as TaintedInputs).taints));
  const manual = { uid: uidOf(node), ...fitting };
  if (recorded ? !isDeepStrictEqual(recorded, manual) : partsOf(manual).length > 0)
    await recordProgress(step, { manual });
}

/**
 * Closes a Node that the kubelet has registered again, and gives it what the old one had. Call as soon as it exists:
 * Kubernetes keeps pods away from it only until it is Ready.
 */
export async function secureRecreatedNode(step: Step): Promise<void> {
  const node = await readNode(step);
  if (!node) return;
  const { progress } = await requireLease(step);
  const before = progress.served?.machine ?? progress.manual;
  if (before && before.uid !== uidOf(node) && node.spec?.unschedulable !== true) await cordon(step, node);
  await restore(step, progress);
}

/** Does nothing while the Node is the recorded one, so that what a person removes from it stays removed. */
export async function restoreManualMetadata(step: Step): Promise<void> {
  await restore(step, (await requireLease(step)).progress);
}

async function restore(step: Step, { manual }: NodeInProgress): Promise<void> {
  if (!manual) return;
  const restored = await retryOnConflict(async () => {
    const node = await readNode(step);
    if (!node || uidOf(node) === manual.uid) return undefined;
    await fenced(step, () => step.session.kubernetes.patch(nodePath(step.node.name), patchOf(node, manual)));
    return node;
  });
  if (!restored) return;
  const parts = partsOf(manual);
  if (parts.length > 0) step.report(`its Node was deleted and registered again, and got back ${named(parts)}`);
  await reportEarlyPods(step, manual);
  await recordProgress(step, { manual: { ...manual, uid: uidOf(restored) } });
}

/** What the new Node has already is newer, for example a label that has moved into the stack file. */
function patchOf({ metadata, spec }: Node, { labels, annotations, taints, cordoned }: ManualMetadata): object {
  const missing = (wanted: Record<string, string>, found = {}): object =>
    Object.fromEntries(Object.entries(wanted).filter(([key]) => !Object.hasOwn(found, key)));
  const present = spec?.taints ?? [];
  const added = taints.filter(({ key, effect }) => !present.some((one) => one.key === key && one.effect === effect));
  return {
    metadata: {
      resourceVersion: metadata.resourceVersion,
      labels: missing(labels, metadata.labels),
      annotations: { ...missing(annotations, metadata.annotations), ...(cordoned && { [CORDONED_BY]: null }) },
    },
    spec: { ...(added.length > 0 && { taints: [...present, ...added] }), ...(cordoned && { unschedulable: true }) },
  };
}

/** If no run was watching when the Node became Ready, pods may have started on it. NoSchedule does not remove them. */
async function reportEarlyPods(step: Step, { taints }: ManualMetadata): Promise<void> {
  const closing = taints.filter(({ effect }) => effect === 'NoSchedule');
  if (closing.length === 0) return;
  const query = { fieldSelector: `spec.nodeName=${step.node.name}` };
  for (const pod of (await step.session.kubernetes.list<Pod>('/api/v1/pods', query)) ?? []) {
    const taint = closing.find((one) => !tolerates(pod, one));
    if (!taint || !isLiving(pod) || podController(pod)?.kind === 'Node') continue;
    const { namespace = 'default', name } = pod.metadata;
    step.report(
      `the pod ${namespace}/${name} runs on the node although it does not tolerate the taint ${taintText(taint)}. ` +
        `To remove it from there: kubectl delete pod -n ${namespace} ${name}`,
      'left to do',
    );
  }
}

function uidOf({ metadata }: Node): string {
  return metadata.uid ?? '';
}
