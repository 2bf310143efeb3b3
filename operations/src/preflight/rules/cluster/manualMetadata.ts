import type { Node } from '../../../clients/kubernetesObjects.js';
import { fitIntoLease, manualMetadataOf, partsOf, taintText } from '../../../node/manualMetadata.js';
import { type Finding, findingsAbout } from '../../../runtime/findings/finding.js';
import { named } from '../../../runtime/words.js';
import { person } from '../../../runtime/findings/ways.js';
import { replacesVm, isVmGone } from '../../../runtime/contract/nodeChange.js';
import type { NodeChange } from '../../request.js';
import type { KubernetesState } from '../../snapshot.js';

const { warning } = findingsAbout('node');

/** The manual labels, taints and annotations that these changes cannot keep. */
export function manualMetadataFindings(changes: NodeChange[], { nodes, lease }: KubernetesState): Finding[] {
  return changes.flatMap((change) => {
    const node = nodes.find(({ metadata }) => metadata.name === change.name);
    if (change.action === 'remove') return node ? ofRemoval(node) : [];
    if (!replacesVm(change) && !isVmGone(change)) return [];
    if (node) return node.spec?.providerID ? ofCloudController(node) : [];
    return lease?.inProgress.some((one) => one.node === change.name) ? [] : ofDeletedNode(change.name);
  });
}

function lost(node: string, message: string, wayOut: string): Finding[] {
  return [warning('manual-metadata-lost', { node, object: `labels of ${node}`, message, next: person(wayOut) })];
}

/** A node that is renamed, or gets another role, is removed and added. */
function ofRemoval(node: Node): Finding[] {
  const { name } = node.metadata;
  const { labels, annotations, taints } = manualMetadataOf(node);
  const parts = partsOf({ labels, annotations, taints });
  if (parts.length === 0) return [];
  const message = `What was set manually on ${name} is removed with it: ${named(parts, Infinity)}.`;
  return lost(name, message, 'If another node takes its place, set the same there.');
}

function ofDeletedNode(name: string): Finding[] {
  const message = `${name} gets only the labels and taints of the stack file, because Kubernetes no longer has its Node.`;
  return lost(name, message, 'If you had set labels, taints or annotations with kubectl, set them again afterwards.');
}

/** A cloud controller may delete the Node while its VM is gone. Then only the run can restore what it had. */
function ofCloudController(node: Node): Finding[] {
  const { name } = node.metadata;
  const manual = manualMetadataOf(node);
  const { tooLarge } = fitIntoLease(manual);
  const closing = manual.taints.filter(({ effect }) => effect !== 'PreferNoSchedule').map(taintText);
  const cause = `The cloud controller may delete the Node ${name} while its VM is gone.`;
  const unsaved = `${cause} Then ${named(tooLarge, Infinity)} would be lost, because the rollout lease has no room for so much.`;
  const late = warning('manual-taint-needs-run', {
    node: name,
    object: `taints of ${name}`,
    message: `${cause} If the run is interrupted while the new VM boots, pods can start there before it has ${named(closing, Infinity)} again.`,
    next: person(`To rule that out, add the same to nodes.${name}.taints in the stack file.`),
  });
  return [
    ...(tooLarge.length > 0 ? lost(name, unsaved, `Save a copy first: kubectl get node ${name} -o yaml`) : []),
    ...(closing.length > 0 ? [late] : []),
  ];
}
