import type { Node, Pod } from '../../../clients/kubernetesObjects.js';
import { isLiving } from '../../../clients/podLife.js';
import type { Taint } from '../../../node/taints.js';
import { type Finding, findingsAbout } from '../../../runtime/findings/finding.js';
import { named } from '../../../runtime/words.js';
import { person } from '../../../runtime/findings/ways.js';
import { whyNotOn } from '../../../scheduler/causes.js';
import { fitOf } from '../../../scheduler/fit.js';
import { isSelected, toleratesForever, untolerated } from '../../../scheduler/nodeFilters.js';
import { Scene, type SceneObjects } from '../../../scheduler/scene.js';
import { claimElsewhere } from '../../../scheduler/volumeFilters.js';
import { podController, workloadOf } from '../../../workloads/objects.js';
import { byWorkload } from '../../../workloads/replicas.js';
import { emptyDirLosses } from '../storage/lostEmptyDirs.js';
import { isRecreated } from './pods.js';

const { warning } = findingsAbout('scheduling');

/** What a run changes about a Node. */
export interface NodeEdit {
  taints: Taint[];
  /** Undefined: the label is removed. */
  labels: Record<string, string | undefined>;
}

/** The pods that new taints and labels stop, or leave without a node. No drain guards these. @param edits by node. */
export function placementFindings(edits: Map<string, NodeEdit>, state: SceneObjects): Finding[] {
  const scene = new Scene({ ...state, nodes: state.nodes.map((node) => edited(node, edits.get(node.metadata.name))) });
  return state.nodes.flatMap((before) => {
    const { name } = before.metadata;
    const after = scene.node(name) ?? before;
    if (after === before) return [];
    // The kubelet runs a static pod whatever the Node has.
    const pods = scene.podsOn(name).filter((pod) => isLiving(pod) && podController(pod)?.kind !== 'Node');
    const stopped = pods.filter((pod) => mayStay(pod, before) && !mayStay(pod, after));
    const unwanted = pods.filter(
      (pod) => stopped.includes(pod) || (mayStart(pod, before, scene) && !mayStart(pod, after, scene)),
    );
    if (unwanted.length === 0) return [];
    const emptied = scene.without(unwanted);
    const homeless = unwanted.filter((pod) => isRecreated(pod) && !isDaemon(pod) && fitOf(pod, emptied).length === 0);
    const others = stopped.filter((pod) => !homeless.includes(pod));
    return [
      ...emptyDirLosses(before, stopped, {}),
      ...[...byWorkload(homeless).values()].map(([pod]) => withoutNode(name, pod!, stopped.includes(pod!), emptied)),
      ...(others.length > 0 ? [stoppedAtOnce(name, others)] : []),
    ];
  });
}

function edited(node: Node, edit: NodeEdit | undefined): Node {
  if (!edit) return node;
  const kept = (node.spec?.taints ?? []).filter(({ key }) => !edit.taints.some((taint) => taint.key === key));
  const labels = Object.entries({ ...node.metadata.labels, ...edit.labels }).filter(
    (label): label is [string, string] => label[1] !== undefined,
  );
  return {
    ...node,
    metadata: { ...node.metadata, labels: Object.fromEntries(labels) },
    spec: { ...node.spec, taints: [...kept, ...edit.taints] },
  };
}

function isDaemon(pod: Pod): boolean {
  return podController(pod)?.kind === 'DaemonSet';
}

/** Only a DaemonSet removes a running pod from a node that it no longer selects. */
function mayStay(pod: Pod, node: Node): boolean {
  const evicting = (node.spec?.taints ?? []).filter(({ effect }) => effect === 'NoExecute');
  return evicting.every((taint) => toleratesForever(pod, taint)) && (!isDaemon(pod) || isSelected(pod, node));
}

function mayStart(pod: Pod, node: Node, scene: Scene): boolean {
  return (
    untolerated(pod, node) === undefined && isSelected(pod, node) && claimElsewhere(pod, node, scene) === undefined
  );
}

const ADVICE = 'To avoid that, change the tolerations or the node selector of the pods first.';

function withoutNode(node: string, pod: Pod, isStopped: boolean, scene: Scene): Finding {
  const object = workloadOf(pod);
  const what = isStopped
    ? `will be stopped on ${node}, and cannot start again`
    : `cannot start again once its pod on ${node} ends`;
  const message = `With the new taints and labels, ${object} ${what}, because ${whyNotOn(pod, scene.nodes, scene, 'all nodes')}.`;
  return warning('workload-loses-node', { node, object, message, next: person(ADVICE) });
}

function stoppedAtOnce(node: string, pods: Pod[]): Finding {
  const names = named([...byWorkload(pods).keys()], Infinity);
  const message = `The new taints and labels of ${node} stop its pods of ${names}, without regard to disruption budgets.`;
  return warning('pods-lose-node', { node, object: `pods of ${node}`, message, next: person(ADVICE) });
}
