import type { EtcdView } from '../cluster/etcdView.js';
import type { HealthReport } from '../checks/runner.js';
import type { Node } from '../clients/kubernetesObjects.js';
import { CORDONED_BY, cordonedByUs } from '../cluster/nodes.js';
import type { Diagnosed } from '../diagnosis/cause.js';
import { causeFindings, excusedIn, type Intent as GateIntent } from '../diagnosis/gates.js';
import { proxOps } from '../runtime/findings/remedy.js';
import { aboutNode } from '../runtime/findings/subject.js';
import { person } from '../runtime/findings/ways.js';
import type { Runner } from './rules/etcd/etcdSpare.js';
import type { Settings } from '../runtime/contract/contract.js';
import type { StorageSystem } from '../storage/backend.js';
import { memberFindings, quorumFindings } from './rules/etcd/etcd.js';
import { distinctFindings, type Finding, findingsAbout, type FindingOrList } from '../runtime/findings/finding.js';
import { healthFindings } from '../checks/healthBeforeDrain.js';
import { gatedAction } from './causes.js';
import type { ChangeForRules } from './request.js';

const { blocker, warning } = findingsAbout('node');

/** The cluster as it is now. A plan leaves out what it could not read, and reports that as a blocker. */
export interface PreconditionFacts {
  nodes: Node[] | undefined;
  etcd: EtcdView | undefined;
  controlPlanes: string[];
  storage: StorageSystem[];
  health: HealthReport | undefined;
  causes: Diagnosed[];
}

interface Intent {
  /** In the order of the rollout. */
  changes: ChangeForRules[];
  settings: Settings;
  /** Who runs the change, and on which machine. */
  runner: Runner;
  /** Whether the copies of the first node return with it. */
  keeps: (system: StorageSystem) => boolean;
  /** Other members of its batch that are out of service. */
  away?: string[];
  /** This rollout has already moved or disconnected the copies of the first node. */
  begun?: boolean;
}

/** What the first step of a node asks: the gates and the conditions of its plan, about the cluster as it is now. Pure. */
export function preconditions(facts: PreconditionFacts, intent: Intent): Finding[] {
  return causeFindings(facts.causes, forGates(facts, intent), clusterConditions(facts, intent));
}

/** What must be true of cordons, etcd, storage and health before a node leaves. The gates decide about broken nodes. Pure. */
export function clusterConditions(facts: PreconditionFacts, intent: Intent): Finding[] {
  const { nodes = [], storage, health, causes } = facts;
  const { changes, settings, begun = false } = intent;
  // These are no fault. `away`: the other nodes of the batch, and those without a VM. `accepted`: those of rollout.acceptMissing.
  const { away, accepted } = excusedIn(causes, forGates(facts, intent));
  const cordons = nodes.flatMap((node) => (away.includes(node.metadata.name) ? [] : cordonFindings(node, changes)));
  const [first] = changes;
  // If no node changes, the cluster does not need to be healthy.
  if (!first) return cordons;
  const ofExistingNodes = changes.filter(({ action }) => action !== 'add');
  const next = { node: first.name, excused: [...away, ...accepted], away, begun };
  // In a full etcd, every member reports the alarm and looks unhealthy. That cause blocks already, and the rules for etcd would
  // only add wrong advice.
  const etcd = causes.some(({ cause }) => cause.kind === 'etcd full') ? undefined : facts.etcd;
  return distinctFindings([
    ...cordons,
    ...(etcd ? quorumFindings(etcd, changes, intent.runner, causes) : []),
    ...(etcd ? memberFindings(etcd, facts.controlPlanes, changes, { away, nodes, causes }) : []),
    ...storage.flatMap((system) => ofExistingNodes.flatMap((change) => system.doubts?.(change, settings) ?? [])),
    ...storage.flatMap((system) => system.faults?.({ ...next, kept: intent.keeps(system) }) ?? []),
    ...(health ? healthFindings(health, first.name) : []),
  ]);
}

function forGates({ nodes = [] }: PreconditionFacts, { changes, settings, away = [] }: Intent): GateIntent {
  const hasNode = (name: string): boolean => nodes.some(({ metadata }) => metadata.name === name);
  const gated = changes.map((change) => ({
    name: change.name,
    does: gatedAction(change),
    isOut: !hasNode(change.name),
  }));
  return { command: 'roll', changes: gated, settings, away };
}

/** A cordoned node blocks the drain of the others. */
function cordonFindings(node: Node, changes: ChangeForRules[]): FindingOrList {
  const isCordoned = node.spec?.unschedulable === true;
  const { name } = node.metadata;
  const about = aboutNode(name);
  if (cordonedByUs(node))
    return ((changes[0]?.name ?? name) !== name ? blocker : warning)('cordon-left-over', {
      ...about,
      message: `No other node is drained while ${name} is still ${isCordoned ? 'cordoned' : 'marked as cordoned'} by an earlier run of prox-ops.`,
      next: person(
        changes[0]?.name === name && isCordoned
          ? 'This rollout continues with that node.'
          : isCordoned
            ? `Return it to service first: ${proxOps(`abort ${name}`)}`
            : `It was uncordoned manually. If ${proxOps(`abort ${name}`)} has nothing to do: kubectl annotate node ${name} ${CORDONED_BY}-`,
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
