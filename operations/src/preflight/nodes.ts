import type { Symptom } from '../cluster/check.js';
import { CORDONED_BY, cordonedByUs, isBroken, pressuresOn } from '../cluster/nodes.js';
import { type Node, holds } from '../clients/kubernetesObjects.js';
import { isAccepted, nodeSubject } from '../workloads/accepted.js';
import { type Finding, findingsAbout, type Found } from '../runtime/finding.js';
import type { CauseOf } from './symptoms.js';
import type { Change } from './request.js';
import type { Settings } from '../runtime/contract.js';
import { proxOps } from '../runtime/remedy.js';
import { ended } from '../runtime/words.js';
import { person } from '../runtime/ways.js';
import { aboutNode } from '../runtime/subject.js';

const { blocker, warning } = findingsAbout('node');

/**
 * Whether a problem of this node blocks the rollout. It does not if this node is replaced first, because that may fix
 * the problem.
 */
function blocksRollout(name: string, changes: Change[]): boolean {
  return changes[0] !== undefined && changes[0].name !== name;
}

/** Broken nodes that do not block: `rollout.acceptMissing` names them, and only broken nodes leave before them. */
export function acceptedNodes(nodes: Node[], changes: Change[], settings: Settings): string[] {
  const healthy = changes.findIndex(({ name }) => !isBroken(nodes.find(({ metadata }) => metadata.name === name)));
  const isInTime = (node: string): boolean =>
    healthy < 0 || changes.slice(0, healthy).some(({ name }) => name === node);
  return brokenNames(nodes).filter((name) => isAccepted(nodeSubject(name), settings) && isInTime(name));
}

export function nodeFindings(nodes: Node[], changes: Change[], accepted: string[], causeOf: CauseOf): Finding[] {
  return nodes.flatMap((node) => [notReady(node, changes, accepted, causeOf), cordons(node, changes)].flat());
}

function brokenNames(nodes: Node[]): string[] {
  return nodes.filter(isBroken).map(({ metadata }) => metadata.name);
}

function notReady(node: Node, changes: Change[], accepted: string[], causeOf: CauseOf): Found {
  const pressures = pressuresOn(node);
  if (!isBroken(node)) return [];
  const type = holds(node, 'Ready') ? pressures[0] : 'Ready';
  const message = node.status?.conditions?.find((condition) => condition.type === type)?.message ?? '';
  const { name } = node.metadata;
  const finding = blocksRollout(name, changes) && !accepted.includes(name) ? blocker : warning;
  const found = `${type === 'Ready' ? 'not Ready' : pressures.join(', ')}${message ? `: ${message}` : ''}`;
  return finding('node-unhealthy', {
    ...aboutNode(name),
    ...causeOf(name, `No healthy node is drained while ${name} ${type === 'Ready' ? 'is' : 'has'} ${ended(found)}`, [
      'not ready',
      'pressure',
    ]),
  });
}

function cordons(node: Node, changes: Change[]): Found {
  const isCordoned = node.spec?.unschedulable === true;
  const { name } = node.metadata;
  const about = aboutNode(name);
  if (cordonedByUs(node))
    return (blocksRollout(name, changes) ? blocker : warning)('cordon-left-over', {
      ...about,
      message: `No other node is drained while ${name} is still ${isCordoned ? 'cordoned' : 'marked as cordoned'} by an earlier run of prox-ops.`,
      next: person(
        changes[0]?.name === name && isCordoned
          ? 'This rollout continues with that node.'
          : isCordoned
            ? `Return it to service first: ${proxOps(`abort ${name}`)}`
            : `It was uncordoned by hand. If ${proxOps(`abort ${name}`)} has nothing to do: kubectl annotate node ${name} ${CORDONED_BY}-`,
      ),
    });
  if (!isCordoned) return [];
  // A node that a person cordoned may be unreliable. It stays cordoned after its replacement, and blocks the others.
  return (changes.some((change) => change.name !== name && change.action !== 'add') ? blocker : warning)(
    'cordoned-by-others',
    {
      ...about,
      message: `No other node is drained while ${name} is cordoned. prox-ops did not cordon it, and does not uncordon it.`,
      next: person(`When it may run pods again: kubectl uncordon ${name}`),
    },
  );
}

export function apiServerFindings(problems: Symptom[], changes: Change[], causeOf: CauseOf): Finding[] {
  return problems.map(({ node = '', text, message = ended(text) }) =>
    (blocksRollout(node, changes) ? blocker : warning)('api-server-down', {
      ...aboutNode(node),
      ...causeOf(node, `No other node is drained until ${node} serves the Kubernetes API. ${message}`, [
        'api server down',
      ]),
    }),
  );
}
